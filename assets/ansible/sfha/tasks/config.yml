---
- name: Write the configuration
  ansible.builtin.copy:
    # An error quotes its line, so each value has its own.
    content: "{{ sfha_config | to_nice_json(sort_keys=false) }}"
    dest: "{{ sfha_input_file }}"
    mode: "0600"
  no_log: true
  check_mode: false
  changed_when: false

- name: Find out what would change
  ansible.builtin.command: sfha apply {{ sfha_input_file }} --json --dry-run
  check_mode: false
  register: sfha_planned
  changed_when: false

- name: Keep the services that sfha_config lacks
  ansible.builtin.fail:
    msg: >-
      sfha_config would remove {{ sfha_missing | join(', ') }}.
      Copy these services from "sfha config-export", or list them in sfha_remove.
  vars:
    sfha_missing: >-
      {{ (sfha_planned.stdout | from_json).changes | selectattr('kind', 'eq', 'service') | selectattr('to', 'none')
      | map(attribute='name') | difference(sfha_remove) }}
  when: sfha_missing | length > 0

- name: Run sfha apply
  ansible.builtin.command: sfha apply {{ sfha_input_file }} --json {{ '--dry-run' if ansible_check_mode else '' }}
  check_mode: false
  register: sfha_applied
  changed_when: (sfha_applied.stdout | default('{}', true) | from_json).changed | default(false)
