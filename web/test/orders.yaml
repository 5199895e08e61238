# Order service. Owner: the trade team.
server:
  port: 8080
  shutdown: graceful
  compression:
    enabled: true
    mime-types: application/json,text/plain
  tomcat:
    accept-count: 200
    threads:
      max: 200
      min-spare: 10

spring:
  application:
    name: order-service
  lifecycle:
    timeout-per-shutdown-phase: 30s
  jackson:
    date-format: yyyy-MM-dd HH:mm:ss
    time-zone: Asia/Shanghai
    default-property-inclusion: non_null
  servlet:
    multipart:
      max-file-size: 10MB
      max-request-size: 20MB
  datasource:
    driver-class-name: com.mysql.cj.jdbc.Driver
    url: jdbc:mysql://mysql.dev.internal:3306/orders?useUnicode=true&characterEncoding=utf8&serverTimezone=Asia/Shanghai&rewriteBatchedStatements=true
    username: orders_dev
    password: hunter-dev-mysql
    hikari:
      maximum-pool-size: 10
      minimum-idle: 5
      connection-timeout: 3000
      # Below the wait_timeout of MySQL.
      max-lifetime: 1740000
  data:
    redis:
      host: redis.dev.internal
      port: 6379
      password: 'hunter-dev-redis'
      timeout: 500ms
      lettuce:
        pool:
          max-active: 16
          max-idle: 8
  kafka:
    bootstrap-servers:
      - kafka-1.dev.internal:9092
      - kafka-2.dev.internal:9092
    producer:
      acks: all
      compression-type: lz4
      properties:
        linger.ms: 5
    consumer:
      group-id: ${spring.application.name}
      auto-offset-reset: earliest
      enable-auto-commit: false
      max-poll-records: 100
    listener:
      ack-mode: manual
      concurrency: 3
  cloud:
    openfeign:
      client:
        config:
          default:
            connect-timeout: 1000
            read-timeout: 3000
          payment-service:
            read-timeout: 8000
  task:
    execution:
      thread-name-prefix: order-
      pool:
        core-size: 8
        queue-capacity: 500

mybatis-plus:
  mapper-locations: classpath*:mapper/**/*.xml
  type-aliases-package: com.example.order.entity
  configuration:
    map-underscore-to-camel-case: true
  global-config:
    db-config:
      id-type: assign_id
      logic-delete-field: deleted

resilience4j:
  circuitbreaker:
    instances:
      payment:
        sliding-window-size: 50
        failure-rate-threshold: 40
        wait-duration-in-open-state: 20s
      stock:
        sliding-window-size: 100
        failure-rate-threshold: 60
  retry:
    instances:
      stock:
        max-attempts: 3
        wait-duration: 200ms
        retry-exceptions:
          - java.io.IOException
          - feign.RetryableException

management:
  server:
    port: 8081
  endpoints:
    web:
      exposure:
        include: [health, info, prometheus]
  endpoint:
    health:
      probes:
        enabled: true
  metrics:
    tags:
      application: ${spring.application.name}

logging:
  level:
    root: info
    com.example.order: debug
  pattern:
    console: '%d{HH:mm:ss.SSS} %-5level [%X{traceId}] %logger{30}: %msg%n'

storage:
  bucket: invoices
  minio_user: orders
  minio_pass: hunter-dev-minio
  link-lifetime: 15m

order:
  # 未支付订单的保留时间
  unpaid-timeout: 30m
  max-items: 50
  discount-percent: 0 # Agreed with finance.
  aes-key: hunter-dev-aes
  legacy-export: true
  features:
    split-shipments: false
    one-click: false
  payment:
    currency: CNY
    channels:
      - id: alipay
        weight: 50
        limit: 50000
      - id: wechat
        weight: 40
        limit: 20000
      - id: unionpay
        weight: 10
        limit: 100000
  shipping:
    free-above: 99
    base-fee: 8
    remote-areas: [新疆, 西藏, 青海]
    carriers:
      - name: express
        days: 1
        surcharge: 12
      - name: standard
        days: 3
        surcharge: 0
  returns:
    window: 7d
    approve-below: 200
    reasons:
      - damaged
      - wrong-item
      - not-needed
  jobs:
    close-unpaid: '0 */1 * * * *'
    confirm-receipt: '0 0 2 * * *'
    reconcile: '0 30 3 * * *'
  messages:
    shipped: |
      Your order {id} is on its way.
      Follow it at {link}.
    refunded: >-
      We have refunded {amount}.
      It can take three days to arrive.

---
# The nightly batch takes no requests.
spring:
  config:
    activate:
      on-profile: batch
  main:
    web-application-type: none
  kafka:
    listener:
      auto-startup: false
