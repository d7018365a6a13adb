copy_examples aggregation
#> START FLOW(RIDE)
echo '<Request><Id>9</Id></Request>' | qmgrd put QM1 RIDE.IN
prints TAXI-9 qmgrd get QM1 BOOKING.DONE --count 1 --wait 60
#> <Id>3</Id>
eventually displays QM1 'DISPLAY AGGRSTATUS(BOOKING) ALL' 'LATEFOLDER\(Taxi:1\)'
#> kill -9
eventually prints Ended qmgrd status QM1
