using Chronik.Protocol.Clients;

namespace Chronik.Protocol.Tests;

public sealed class ClientPropertiesTests
{
    [Fact]
    public void Files_of_Kafkas_tools_are_read()
    {
        ClientProperties properties = new("""
            # A comment = nothing
              ! Another
            security.protocol = sasl_ssl
            sasl.mechanism:SCRAM-SHA-512
            ssl.truststore.location C:\\certs\\ca.pem
            empty=
            umlaut=\u00fc\t!
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
                username="carol" \
                password="a \\"quoted\\" = one, yes";
            """.ReplaceLineEndings("\r\n"));
        Assert.Equal((true, true), (properties.HasTls, properties.HasLogin));
        Assert.Equal(new SaslCredentials("SCRAM-SHA-512", "carol", "a \"quoted\" = one, yes"), properties.Login);
        Assert.Equal(@"C:\certs\ca.pem", properties.Find("ssl.truststore.location"));
        Assert.Equal("ü\t!", properties.Find("umlaut"));
        Assert.Null(properties.Find("empty"));
        Assert.DoesNotContain("quoted", $"{properties.Login}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("security.protocol=SSL \t")]
    [InlineData("a=b\rsecurity.protocol\f=\fssl\r")]
    public void White_space_does_not_turn_TLS_off(string text) => Assert.True(new ClientProperties(text).HasTls);

    [Theory]
    [InlineData("SASL-SSL")]
    [InlineData("TLS")]
    [InlineData("\"SSL\"")]
    [InlineData("")]
    public void An_unknown_protocol_is_refused(string protocol) => Assert.StartsWith(
        $"security.protocol={protocol}: must be",
        Assert.Throws<FormatException>(() => new ClientProperties($"security.protocol={protocol}")).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("username='shop' password='tea@5';", "tea@5")]
    [InlineData("username=shop password=a-b_c$1.2;", "a-b_c$1.2")]
    [InlineData("\"username\" = \"shop\"\npassword = 'say \"username=x\"; //';", "say \"username=x\"; //")]
    [InlineData("username='shop' password='new' /* password=\"old\" */; // password=\"older\"", "new")]
    [InlineData("username='shop' password=\"first\" password=\"last\";", "last")]
    [InlineData(@"username='shop' password='\'\t\101\\';", "'\tA\\")]
    public void A_login_may_have_any_form_that_Java_reads(string options, string password) => Assert.Equal(
        new SaslCredentials("PLAIN", "shop", password), ClientProperties.ReadLogin("PLAIN", $"a.PlainLoginModule required {options}"));

    [Theory]
    [InlineData("sasl.mechanism is missing", "")]
    [InlineData("sasl.jaas.config is missing", "sasl.mechanism=PLAIN")]
    [InlineData("sasl.mechanism must be", "sasl.mechanism=GSSAPI\nsasl.jaas.config=a")]
    [InlineData("needs username", "sasl.mechanism=PLAIN\nsasl.jaas.config=a password=\"b\";")]
    public void A_login_that_is_incomplete_is_refused(string reason, string rest)
    {
        ClientProperties properties = new($"security.protocol=SASL_SSL\n{rest}");
        Assert.Contains(reason, Assert.Throws<FormatException>(() => properties.Login).Message, StringComparison.Ordinal);
    }
}
