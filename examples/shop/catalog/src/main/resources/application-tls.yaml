spring:
  ssl:
    bundle:
      pem:
        trine:
          truststore:
            certificate: file:ca.crt
  data:
    redis:
      ssl:
        bundle: trine
