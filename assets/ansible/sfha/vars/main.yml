---
sfha_package_copy: /var/cache/sfha.deb
# Secrets and passwords are passed in a file: Ansible logs the arguments of a command.
sfha_input_file: /run/sfha-ansible
