using System.Text;
using Chronik.Model;

namespace Chronik.Replication.Tests;

public sealed class DeliveryTimeTests
{
    private const long Eight = 1_801_382_400_000; // 2027-01-31, in UTC.

    [Theory]
    [InlineData("1801382400000\r\n", Eight)]
    [InlineData("2027-01-31T09:00:00+01:00", Eight)]
    [InlineData("2027-01-31T03:00:00-0500", Eight)]
    [InlineData("2027-01-31 09:00:00 +01:00", Eight)]
    [InlineData("2027-01-31 09:00:00+01", Eight)]
    [InlineData("2027-01-31 08:00Z", Eight)]
    [InlineData("2027-01-31t08:00:00z", Eight)]
    [InlineData("2027-01-31T09:00+01:00[Europe/Berlin]", Eight)]
    [InlineData("2027-01-31T08:00:00.000100000Z", Eight + 1)]
    public void Times_are_read_as_programs_print_them(string text, long expected)
    {
        Assert.Null(DeliveryTime.Parse(Encoding.UTF8.GetBytes(text), out long ms));
        Assert.Equal(expected, ms);
    }

    [Theory]
    [InlineData("1801382400", "seconds")]
    [InlineData("1801382400.5", "milliseconds")]
    [InlineData("0001-01-01T00:00:00Z", "never set")]
    [InlineData("2027-01-31T09:00:00", "zone")]
    [InlineData("2027-01-31 09:00:00 -", "zone")]
    [InlineData("01/02/2027 09:00:00 +01:00", "such as")]
    [InlineData("2027-02-30T09:00:00Z", "such as")]
    [InlineData("", "such as")]
    public void Other_texts_are_refused(string text, string cause) =>
        Assert.Contains(cause, DeliveryTime.Parse(Encoding.UTF8.GetBytes(text), out _), StringComparison.Ordinal);
}
