requires_jars
ln -sfn "$REPOSITORY/e2e/java/jakarta/target/lib" lib
listing 'class Hello' >Hello.java
#> Hello.java
ln -sfn "$REPOSITORY/e2e/java/spring/target/lib" lib
listing 'class Demo' >Demo.java
listing ibm.mq.connName >application.properties
