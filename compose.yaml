# A broker with its console and schema registry, for a laptop: `docker compose up`, then localhost:9092 for clients of this machine,
# kafka:29092 for other containers, http://localhost:8080 for a browser, and http://localhost:8081 or http://kafka:8081 for schemas.
services:
    kafka:
        build: .
        image: sluice
        pull_policy: build # no image is published, and an old one would outlast `git pull`
        ports:
            - "127.0.0.1:9092:9092"
            - "127.0.0.1:8080:8080"
            - "127.0.0.1:8081:8081"
        environment:
            KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
            KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092
            KAFKA_SLUICE_CONSOLE_LISTENER: ":8080"
            KAFKA_SLUICE_CONSOLE_ANONYMOUS: write # everybody who reaches the port; without it people sign in
            KAFKA_SLUICE_REGISTRY_LISTENER: ":8081"
        # The default seccomp profile forbids io_uring, and the log then says "using threads instead of io_uring". To allow it:
        # security_opt: ["seccomp=packaging/seccomp.json"]
        volumes:
            - data:/var/lib/kafka/data
volumes:
    data:
