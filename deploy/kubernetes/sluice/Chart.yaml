apiVersion: v2
name: sluice
description: A mesh of sluice routers, which route AMQP 1.0 messages
type: application
version: 0.10.0
# The tag of the image, unless image.tag has another. "make packages" sets both versions to that of the release.
appVersion: latest
kubeVersion: ">=1.25.0-0"
