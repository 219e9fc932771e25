---
- name: Give the cluster a moment
  ansible.builtin.command: sfha status --wait 15s
  register: sfha_settled
  changed_when: false
  failed_when: false

- name: Wait for what takes longer
  when: sfha_settled.rc | default(0) != 0
  block:
    - name: Read the status
      ansible.builtin.command: sfha status --json
      register: sfha_status
      changed_when: false

    - name: Stop at copies that only an operator can create
      ansible.builtin.fail:
        msg: >-
          {{ item.name }} gets no copy on {{ sfha_without_copy | join(', ') }}.
          Leave a node that only votes out of the service's "only".
          On any other node, install the server and run: sfha service rebuild {{ item.name }} NODE
      vars:
        sfha_copies: "{{ item.copies | default([]) }}"
        sfha_without_copy: >-
          {{ sfha_copies | selectattr('state', 'eq', 'foreign') | map(attribute='node')
          | union(sfha_copies | selectattr('problem', 'eq', 'not-installed') | map(attribute='node')) }}
      loop: "{{ (sfha_status.stdout | default('{}') | from_json).services | default([]) }}"
      loop_control:
        label: "{{ item.name }}"
      when: sfha_without_copy | length > 0

    - name: Wait until all is OK
      ansible.builtin.command: sfha status --wait {{ sfha_timeout }}s
      changed_when: false
