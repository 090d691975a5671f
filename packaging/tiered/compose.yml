# A broker with tiered storage in an S3 server, for a laptop. The host reaches it at localhost:9092, containers at kafka:29092.
#   docker build -t sluice .
#   docker compose -f packaging/tiered/compose.yml up -d
# Topics opt in. This one keeps little more than its newest MiB on the broker's disk:
#   sluice topic create archive -c remote.storage.enable=true -c segment.bytes=1048576 -c local.retention.bytes=1048576
services:
    s3:
        build: .
        image: sluice-example-s3
        pull_policy: build
        # A directory is a bucket. The broker never creates one.
        entrypoint: ["sh", "-c", "mkdir -p /data/sluice && exec minio server /data"]
        volumes: ["s3:/data"]
        environment:
            MINIO_ROOT_USER: example
            MINIO_ROOT_PASSWORD: example-secret
            MINIO_UPDATE: "off"
    kafka:
        image: sluice
        depends_on: [s3]
        ports: ["127.0.0.1:9092:9092"]
        volumes: ["kafka:/var/lib/kafka/data"]
        environment:
            KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
            KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092
            KAFKA_REMOTE_LOG_STORAGE_SYSTEM_ENABLE: "true"
            KAFKA_SLUICE_TIER_URL: s3://sluice
            KAFKA_SLUICE_TIER_S3_ENDPOINT: http://s3:9000
            KAFKA_SLUICE_TIER_S3_ACCESS_KEY: example
            KAFKA_SLUICE_TIER_S3_SECRET_KEY: example-secret
            # Sooner than the defaults, so that there is something to see.
            KAFKA_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS: "1000"
            KAFKA_LOG_RETENTION_CHECK_INTERVAL_MS: "1000"

volumes:
    s3:
    kafka:
