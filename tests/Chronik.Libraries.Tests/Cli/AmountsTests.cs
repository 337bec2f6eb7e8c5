using Chronik.Client;

namespace Chronik.Cli.Tests;

public sealed class AmountsTests
{
    [Theory]
    [InlineData("retention.ms", "7d", "604800000")]
    [InlineData("retention.ms", "1w", "604800000")]
    [InlineData("retention.ms", "1.5 H", "5400000")]
    [InlineData("retention.ms", "5min", "300000")]
    [InlineData("retention.ms", "-1", "-1")]
    [InlineData("retention.bytes", "1GB", "1000000000")]
    [InlineData("retention.bytes", "1gb", "1000000000")]
    [InlineData("retention.bytes", "1KB", "1000")]
    [InlineData("producer_byte_rate", "1mib", "1048576")]
    [InlineData("cleanup.policy", "7d", "7d")]
    public void Units_become_milliseconds_and_bytes(string key, string value, string plain) =>
        Assert.Equal(plain, Amounts.ToBrokerValue(key, value));

    [Theory]
    [InlineData("retention.ms", "1GB", "ms, s, m, h, d, w")]
    [InlineData("retention.ms", "1M", "ms, s, m, h, d, w")]
    [InlineData("retention.ms", "1ns", "ms, s, m, h, d, w")]
    [InlineData("retention.ms", "1h30m", "ms, s, m, h, d, w")]
    [InlineData("retention.ms", "1,5d", "ms, s, m, h, d, w")]
    [InlineData("retention.bytes", "7d", "B, kB, MB, GB")]
    [InlineData("retention.bytes", "99999999999TB", "B, kB, MB, GB")]
    public void A_wrong_unit_is_refused_with_the_allowed_ones(string key, string value, string units)
    {
        ClientException refused = Assert.Throws<ClientException>(() => Amounts.ToBrokerValue(key, value));
        Assert.True(refused.IsMisuse);
        Assert.Contains(units, refused.Message, StringComparison.Ordinal);
    }
}
