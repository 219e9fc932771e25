---
# Required: sfha_cluster, the name of the cluster, and sfha_secret, from "sfha secret new".

# The name of the package in a repository, or the path of a .deb on the control machine.
sfha_package: sfha
# Install the newest version of the repository, unless sfha_package names one.
sfha_upgrade: true
# How the hosts reach each other. It is the whole group, also with --limit: a part of it would form its own cluster.
sfha_hosts: "{{ groups['sfha'] | map('extract', hostvars, 'ansible_host') }}"
sfha_mesh: 10.100.0.0/24
sfha_open_firewall: true
# The shared sections of config.yml. Empty: the configuration is left alone.
sfha_config: {}
# The services that may be removed because sfha_config lacks them.
sfha_remove: []
# Seconds to wait for the other hosts, and for "All OK".
sfha_timeout: 300
