shared$ crtmqm QM1
#> strmqm -x
shared$ prints 'MODE\(Standby\)' dspmq -x
