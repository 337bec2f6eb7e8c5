using Chronik.Server.Configuration;

namespace Chronik.Server.Tests;

/// <summary>Passwords stay out of the messages of a failed start, and need not be on the command line.</summary>
public sealed class SecretSettingTests
{
    private const string Mark = "S3cr3t";

    [Theory]
    [InlineData("chronik.remote.store", "http://shop:PASSWORD@127.0.0.1:9000/backups")]
    [InlineData("chronik.remote.store", "s3://shop:PASSWORD@backups/shop")]
    [InlineData("chronik.remote.store", "http://127.0.0.1:10000/shop/backups?sig=PASSWORD")]
    [InlineData("chronik.broker.sasl.oauthbearer.jwks.endpoint.url", "https://shop:PASSWORD@127.0.0.1/keys")]
    [InlineData("chronik.client-metrics", "https://shop:PASSWORD@127.0.0.1:4317")]
    [InlineData("chronik.client-metrics", "shop:PASSWORD@127.0.0.1:4317")]
    [InlineData("chronik.client-metric", "https://127.0.0.1/in?key=PASSWORD")]
    [InlineData("chronik.registry", "http://shop:PASSWORD@127.0.0.1:8081")]
    [InlineData("chronik.kafka.advertise", "shop:PASSWORD@127.0.0.1:9092")]
    public void An_address_with_a_password_is_refused_without_showing_it(string key, string address)
    {
        const string Letters = "abcXYZ0189/+=@:#%-_.";
        Random random = new(21);
        for (int length = 0; length < 12; length++)
        {
            string password = Mark + new string(random.GetItems(Letters.ToCharArray(), length)) + Mark;
            string value = address.Replace("PASSWORD", password, StringComparison.Ordinal);
            string message = Assert.Throws<ChronikStartException>(() => ChronikOptions.Load((key, value))).Message;
            Assert.Contains(key, message, StringComparison.Ordinal);
            Assert.DoesNotContain(Mark, message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_variable_can_hold_a_setting()
    {
        Assert.Equal("a=b", Parse("chronik.rack=a=b").Gateway.Rack);
        Assert.Contains("is not set", Assert.Throws<ChronikStartException>(() => Parse(null)).Message, StringComparison.Ordinal);
        Assert.Equal("--set env:ONE: must be KEY=VALUE", Assert.Throws<ChronikStartException>(() => Parse(Mark)).Message);

        static ChronikOptions Parse(string? value) => CommandLine.Parse(["--set", "env:ONE"], name => name == "ONE" ? value : null, out _)!;
    }
}
