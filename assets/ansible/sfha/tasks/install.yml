---
- name: Install the package from a repository
  ansible.builtin.apt:
    name: "{{ sfha_package }}"
    state: "{{ 'latest' if sfha_upgrade | bool and '=' not in sfha_package else 'present' }}"
    update_cache: "{{ sfha_upgrade | bool }}"
  when: not sfha_package.endswith('.deb')

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ sfha_package }}"
    dest: "{{ sfha_package_copy }}"
    mode: "0644"
  when: sfha_package.endswith('.deb')
  register: sfha_copied

- name: Install the copy
  ansible.builtin.apt:
    deb: "{{ sfha_package_copy }}"
  when: sfha_package.endswith('.deb') and not (ansible_check_mode and sfha_copied is changed)
  register: sfha_installed
