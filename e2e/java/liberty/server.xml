<!-- e2e/liberty sets the variables and writes beans.xml. The server has no HTTP endpoint. -->
<server>
  <featureManager>
    <feature>mdb-3.2</feature>
    <feature>jms-2.0</feature>
    <feature>jca-1.7</feature>
    <feature>jdbc-4.2</feature>
    <feature>jndi-1.0</feature>
  </featureManager>
  <transaction recoverOnStartup="true" heuristicRetryInterval="2s" heuristicRetryLimit="0"/>

  <resourceAdapter id="mq" location="${libraries}/wmq.jmsra.rar">
    <properties.mq reconnectionRetryCount="1000" reconnectionRetryInterval="1000"/>
  </resourceAdapter>
  <jmsConnectionFactory jndiName="jms/factory">
    <properties.mq hostName="127.0.0.1" port="${mq.port}" channel="APP" queueManager="QM1"/>
  </jmsConnectionFactory>

  <dataSource jndiName="jdbc/database" type="javax.sql.XADataSource">
    <jdbcDriver><library><file name="${libraries}/postgresql.jar"/></library></jdbcDriver>
    <properties.postgresql serverName="127.0.0.1" portNumber="${database.port}" databaseName="postgres" user="app" password="${database.password}"/>
  </dataSource>

  <ejbApplication location="beans.jar"/>
  <include location="beans.xml"/>
</server>
