---
galaxy_info:
  role_name: sfha
  namespace: sfha
  author: The sfha authors
  description: Install sfha, form a cluster and apply its configuration
  license: MIT OR Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [bookworm]
