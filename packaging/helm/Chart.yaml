apiVersion: v2
name: sluice
description: Sluice, a message broker for the Apache Kafka protocol, as one node or a KRaft cluster
type: application
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">=1.25.0-0"
keywords: [kafka, kraft, messaging]
