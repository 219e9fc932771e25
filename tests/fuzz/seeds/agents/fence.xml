<?xml version="1.0" ?>
<resource-agent name="fence_example">
<parameters>
<parameter name="ip" required="1" obsoletes="ipaddr"><getopt mixed="-a, --ip=[ip]"/><content type="string"/></parameter>
<parameter name="ipaddr" required="1" deprecated="1"><getopt mixed="-a, --ip=[ip]"/><content type="string"/></parameter>
<parameter name="method"><content type="select" default="onoff"><option value="onoff"/><option value="cycle"/></content></parameter>
<parameter name="power_wait"><content type="second" default="0"/></parameter>
<parameter name="shell_timeout"><content type="second" default="3"/></parameter>
<parameter name="ssl"><content type="boolean"/></parameter>
</parameters>
<actions><action name="off"/><action name="status"/></actions>
</resource-agent>
