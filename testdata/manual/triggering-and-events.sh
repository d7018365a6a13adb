start QM1
#> trigmon
eventually grep -x bill billed.txt
