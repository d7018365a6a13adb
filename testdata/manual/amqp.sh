requires_proton
copy_examples python
start QM1
