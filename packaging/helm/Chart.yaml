apiVersion: v2
name: sluice
description: Sluice, a message broker for the Apache Kafka protocol, as one node or a KRaft cluster
type: application
# The programs, the packages and the image take their version from this line too.
version: &version 0.9.0
appVersion: *version
kubeVersion: ">=1.25.0-0"
keywords: [kafka, kraft, messaging]
