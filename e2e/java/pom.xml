<?xml version="1.0" encoding="UTF-8"?>
<!-- Programs that use the vendor's unchanged clients against qmgrd. The programs in src are built once with each client, with
     the Jakarta client after a change of package names. `make e2e` builds all. -->
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>org.qmgrd</groupId>
  <artifactId>e2e</artifactId>
  <version>0</version>
  <packaging>pom</packaging>
  <modules>
    <module>amqp</module>
    <module>client</module>
    <module>client-9.1</module>
    <module>jakarta</module>
    <module>spring</module>
  </modules>
  <profiles>
    <profile>
      <id>bench</id>
      <modules>
        <module>load</module>
      </modules>
    </profile>
  </profiles>
  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <mq.version>10.0.1.0</mq.version>
    <programs>${project.basedir}/../src/main/java</programs>
  </properties>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
        <executions>
          <execution>
            <id>lib</id>
            <phase>package</phase>
            <goals><goal>copy-dependencies</goal></goals>
            <configuration><outputDirectory>${project.build.directory}/lib</outputDirectory></configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
