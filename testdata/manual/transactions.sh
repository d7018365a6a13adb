start QM1
