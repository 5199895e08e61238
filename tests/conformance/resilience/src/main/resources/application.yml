server:
  address: 127.0.0.1
  port: 0
spring:
  application:
    name: ${APP_NAME}
  cloud:
    nacos:
      server-addr: ${APP_REGISTRY}
      discovery:
        ip: 127.0.0.1
    loadbalancer:
      # Short, so that a stale list is the registry's, and not that of this cache.
      cache.ttl: 1s
      retry:
        enabled: ${guarded:false}
        max-retries-on-next-service-instance: 2
    circuitbreaker.resilience4j:
      # The HTTP client has timeouts of its own.
      disable-time-limiter: true
      disable-thread-pool: true
resilience4j.circuitbreaker.configs.default:
  sliding-window-size: 4
  minimum-number-of-calls: 4
  failure-rate-threshold: 50
  wait-duration-in-open-state: 10m
