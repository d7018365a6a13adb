copy_examples aggregation
#> curl
for leg in FLIGHT HOTEL CAR; do grep -q $leg-4 output; done
answers 401 /flows/booking
answers 403 /flows/booking -u traveller:passw0rd -H 'Sec-Fetch-Site: cross-site'
answers 500 /flows/booking -u traveller:passw0rd
runmqsc QM1 <<<"STOP FLOW(WEBOUT); ALTER FLOW(WEBOUT) HTTPUSER(' '); START FLOW(WEBOUT)"
answers 403 /flows/booking -u traveller:passw0rd
#> USERID
echo '<Booking><Id>5</Id></Booking>' | qmgrd put QM1 BOOKING.IN
prints TAXI-5 qmgrd get QM1 BOOKING.DONE --count 1 --wait 60
runmqsc QM1 <<<"SET AUTHREC PROFILE(BOOKING.LATE) OBJTYPE(QUEUE) PRINCIPAL('booking') AUTHADD(INQ)"
echo '<Stray/>' | qmgrd put QM1 BOOKING.REPLY
prints Stray qmgrd get QM1 BOOKING.FAILED --count 1 --wait 60
