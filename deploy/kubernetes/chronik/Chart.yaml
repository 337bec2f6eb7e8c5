apiVersion: v2
name: chronik
description: Chronik.Akka, a broker that speaks Kafka's protocol
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.28.0-0" # The first version in which a pod knows its number.
