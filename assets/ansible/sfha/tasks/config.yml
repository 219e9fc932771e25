---
- name: Write the configuration
  ansible.builtin.copy:
    content: "{{ sfha_config | to_json }}"
    dest: "{{ sfha_input_file }}"
    mode: "0600"
  no_log: true
  check_mode: false
  changed_when: false

- name: Run sfha apply
  ansible.builtin.command: sfha apply {{ sfha_input_file }} --json {{ '--dry-run' if ansible_check_mode else '' }}
  check_mode: false
  register: sfha_applied
  changed_when: (sfha_applied.stdout | default('{}', true) | from_json).changed | default(false)
