apiVersion: v2
name: qmgrd
description: A single or replicated qmgrd queue manager, with TLS and passwords
type: application
version: 0.2.0
appVersion: "0.11.0"
