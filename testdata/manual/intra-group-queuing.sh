#> IGQ(ENABLED)
displays QM3 'DISPLAY QMGR IGQ' 'IGQ\(ENABLED\)'
#> qmgrd trace
eventually grep Tracing trace.txt
#> grep commit
eventually displays QM2 'DISPLAY QLOCAL(INBOX) CURDEPTH' 'CURDEPTH\(2\)'
