<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="Example">
<parameters>
<parameter name="ip" required="1"><longdesc lang="en">A &amp; B</longdesc><content type="string" default=""/></parameter>
</parameters>
<actions>
<action name="start" timeout="20s"/>
<action name="stop" timeout="1m 30s"/>
<action name="monitor" timeout="20" interval="10s" depth="0"/>
</actions>
</resource-agent>
