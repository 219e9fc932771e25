---
- name: Find out whether this host is a member
  ansible.builtin.stat:
    path: /var/lib/sfha/state.json
    get_checksum: false
    get_mime: false
  register: sfha_state

- name: Install sfha
  ansible.builtin.import_tasks: install.yml

- name: Upgrade the daemon
  ansible.builtin.import_tasks: upgrade.yml
  when: sfha_state.stat.exists

- name: Set up the cluster
  block:
    - name: Form the cluster
      ansible.builtin.import_tasks: cluster.yml
      when: not ansible_check_mode

    - name: Apply the configuration
      ansible.builtin.import_tasks: config.yml
      when:
        - sfha_config | length > 0
        - sfha_state.stat.exists or not ansible_check_mode
  always:
    - name: Remove the input file
      ansible.builtin.file:
        path: "{{ sfha_input_file }}"
        state: absent
      check_mode: false
      changed_when: false

- name: Wait until all is OK
  ansible.builtin.import_tasks: wait.yml
