---
- name: Write the secret
  ansible.builtin.copy:
    content: "{{ sfha_secret }}"
    dest: "{{ sfha_input_file }}"
    mode: "0600"
  no_log: true
  changed_when: false

# In the background: all hosts have to run it at once, however few forks Ansible has.
- name: Start sfha bootstrap
  ansible.builtin.command:
    argv: "{{ sfha_command + (['--open-firewall'] if sfha_open_firewall else []) }}"
  vars:
    sfha_command:
      - sfha
      - bootstrap
      - --json
      - --cluster={{ sfha_cluster }}
      - --secret-file={{ sfha_input_file }}
      - --hosts={{ sfha_hosts | join(',') }}
      - --mesh={{ sfha_mesh }}
      - --timeout={{ sfha_timeout }}s
  async: "{{ sfha_timeout | int + 120 }}"
  poll: 0
  register: sfha_job
  changed_when: false

- name: Wait for sfha bootstrap
  ansible.builtin.async_status:
    jid: "{{ sfha_job.ansible_job_id }}"
  register: sfha_bootstrap
  until: sfha_bootstrap.finished
  retries: "{{ sfha_timeout | int + 120 }}"
  delay: 1
  changed_when: (sfha_bootstrap.stdout | default('{}', true) | from_json).changed | default(false)
