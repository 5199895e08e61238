apiVersion: v2
name: trine
description: Service registry, config center and cache for Nacos and Redis clients
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.25.0-0"
