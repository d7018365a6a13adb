<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>org.qmgrd</groupId>
    <artifactId>e2e</artifactId>
    <version>0</version>
  </parent>
  <artifactId>e2e-jakarta</artifactId>
  <dependencies>
    <dependency>
      <groupId>com.ibm.mq</groupId>
      <artifactId>com.ibm.mq.jakarta.client</artifactId>
      <version>${mq.version}</version>
    </dependency>
  </dependencies>
  <build>
    <sourceDirectory>${project.build.directory}/programs</sourceDirectory>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <version>3.2.0</version>
        <executions>
          <execution>
            <id>packages</id>
            <phase>generate-sources</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <copy todir="${project.build.directory}/programs" overwrite="true" preservelastmodified="true">
                  <fileset dir="${programs}"/>
                  <filterchain>
                    <replacestring from="javax.jms" to="jakarta.jms"/>
                    <replacestring from="com.ibm.mq.jms" to="com.ibm.mq.jakarta.jms"/>
                    <replacestring from="com.ibm.msg.client.jms" to="com.ibm.msg.client.jakarta.jms"/>
                    <replacestring from="com.ibm.msg.client.wmq" to="com.ibm.msg.client.jakarta.wmq"/>
                    <replacestring from="WMQConstants.WMQ_PROVIDER" to="WMQConstants.JAKARTA_WMQ_PROVIDER"/>
                  </filterchain>
                </copy>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
