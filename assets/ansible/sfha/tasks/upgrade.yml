---
# The package does not restart the daemon. Unlike a handler, comparing versions also resumes an interrupted upgrade.
- name: Read the versions of the package and of the daemon
  ansible.builtin.command: sfha {{ item }} --json
  loop: [version, status]
  register: sfha_versions
  check_mode: false
  changed_when: false

- name: Restart the daemon, one node after the other  # noqa: no-handler
  ansible.builtin.shell: |
    set -e
    sfha status --wait {{ sfha_timeout }}s --mixed-versions
    systemctl try-restart sfha
    sfha status --wait {{ sfha_timeout }}s --mixed-versions
  throttle: 1
  any_errors_fatal: true
  changed_when: true
  when: >-
    sfha_installed is changed
    or sfha_versions.results | map(attribute='stdout') | map('from_json') | map(attribute='version') | unique | length > 1
