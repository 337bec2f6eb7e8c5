using System.Text;
using Chronik.Protocol.RecordBatches;
using Chronik.Server.Api;

namespace Chronik.Server.Tests.Api;

/// <summary>How keys and values are shown, and how filters look at them.</summary>
public sealed class ValueTests
{
    private const string Order = """
        {"id":9007199254740993,"customer":{"name":"Anna B","city":"K\u00f6ln"},"items":[{"sku":7},{"sku":8}],"total":12.50,"note":null}
        """;

    // {"customer": "anna", "tags": [1, -2, true, null], 7: 1.5}
    private const string Packed = "83a8637573746f6d6572a4616e6e61a4746167739401fec3c007cb3ff8000000000000";

    [Theory]
    [InlineData("74c3a9", "auto", "text", "té")]
    [InlineData("7b6e6f", "auto", "text", "{no")]
    [InlineData("0000002a", "auto", "int", "42")]
    [InlineData("0020000000000001", "auto", "int", "9007199254740993")]
    [InlineData("ffffffffffffffff", "auto", "int", "-1")]
    [InlineData("4029000000000000", "auto", "float", "12.5")]
    [InlineData("3fc00000", "float", "float", "1.5")]
    [InlineData("00112233445566778899aabbccddeeff", "auto", "uuid", "00112233-4455-6677-8899-aabbccddeeff")]
    [InlineData("00ff10", "auto", "hex", "00 ff 10")]
    [InlineData("616263", "hex", "hex", "61 62 63")]
    [InlineData("616263", "uuid", "text", "abc")]
    [InlineData("", "hex", "hex", "")]
    [InlineData(Packed, "auto", "msgpack", """{"customer": "anna", "tags": [1, -2, true, null], "7": 1.5}""")]
    [InlineData("94cfffffffffffffffffd1ff00c4020102a3220a5c", "auto", "msgpack", """[18446744073709551615, -256, "AQI=", "\"\n\\"]""")]
    [InlineData("92d6ff00000001d40105", "auto", "msgpack", """["1970-01-01T00:00:01.0000000Z", {"extension": 1, "base64": "BQ=="}]""")]
    [InlineData("ddffffffff", "auto", "hex", "dd ff ff ff ff")]
    public void The_bytes_or_the_user_choose_the_format(string hex, string wanted, string format, string text) => Assert.Equal(
        new ShownValue(format, text, hex.Length / 2, false),
        new ValueFormats().Show(Convert.FromHexString(hex), wanted, 300, hasLines: false));

    [Fact]
    public void Json_is_laid_out_and_keeps_its_numbers_and_texts() => Assert.Equal(
        "{\n  \"id\": 9007199254740993,\n  \"a, b\": [\n    1.10,\n    {}\n  ],\n  \"q\": \"\\\" {\"\n}",
        new ValueFormats().Show(""" {"id":9007199254740993, "a, b":[1.10,{ }],"q":"\" {"}"""u8, "auto", 300, hasLines: true).Text);

    [Fact]
    public void Any_bytes_are_shown_in_any_format_within_the_limit()
    {
        ValueFormats formats = new();
        Assert.Equal(new ShownValue("text", "éé", 8, true), formats.Show("éééé"u8, "auto", 5, hasLines: false));
        Assert.Equal("hex", formats.Show([.. Enumerable.Repeat((byte)0x91, 100_000), 1], "auto", 40, hasLines: false).Format);
        Random random = new(1);
        byte[][] samples = [Convert.FromHexString(Packed), Encoding.UTF8.GetBytes(Order)];
        RecordFilter filter = new(FilterTerm.Parse("customer.city != x tags != 5 \\"));
        for (int i = 0; i < 1_500; i++)
        {
            byte[] bytes = samples[i % 2][..random.Next(1, samples[i % 2].Length + 1)];
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            foreach (string format in ValueFormats.All) Assert.InRange(formats.Show(bytes, format, 40, i % 3 == 0).Text.Length, 0, 120);
            if (Matches(filter, null, bytes)) Assert.Contains((byte)'\\', bytes);
        }
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("ANNA", true)]
    [InlineData("köln", true)]
    [InlineData("\"anna b\" and order-1", true)]
    [InlineData("anna berta", false)]
    [InlineData("shop", true)]
    [InlineData("key = order-1", true)]
    [InlineData("key=order", false)]
    [InlineData("key ~ ORDER", true)]
    [InlineData("customer.name = 'Anna B'", true)]
    [InlineData("customer.name = anna", false)]
    [InlineData("value.customer.city == Köln", true)]
    [InlineData("customer = Köln", true)]
    [InlineData("name = 'Anna B'", false)]
    [InlineData("id = 9007199254740993", true)]
    [InlineData("id = 9007199254740992", false)]
    [InlineData("items.sku = 8 total = 12.5", true)]
    [InlineData("items.sku != 8", false)]
    [InlineData("total > 9 total <= 12.5", true)]
    [InlineData("total < 9", false)]
    [InlineData("customer.name > 9", false)]
    [InlineData("note = null", true)]
    [InlineData("value = null", false)]
    [InlineData("missing != 1", true)]
    [InlineData("header.trace.source = \"web shop\"", true)]
    [InlineData("header.other ~ shop", false)]
    public void A_filter_looks_at_key_value_headers_and_fields(string filter, bool matches) => Assert.Equal(
        matches, Matches(new RecordFilter(FilterTerm.Parse(filter)), "order-1"u8.ToArray(), Encoding.UTF8.GetBytes(Order)));

    [Theory]
    [InlineData("key = 42 customer = anna tags = -2", Packed, true)]
    [InlineData("key = 43", Packed, false)]
    [InlineData("1.5", Packed, true)]
    [InlineData("value = null", null, true)]
    [InlineData("customer = null", null, false)]
    public void A_filter_understands_binary_formats_and_tombstones(string filter, string? value, bool matches) => Assert.Equal(
        matches, Matches(new RecordFilter(FilterTerm.Parse(filter)), [0, 0, 0, 42], value is null ? null : Convert.FromHexString(value)));

    private static bool Matches(RecordFilter filter, byte[]? key, byte[]? value)
    {
        byte[] batch = new RecordBatchBuilder().Add(0, key, value, KeyValuePair.Create("trace.source", (byte[]?)[.. "web shop"u8])).Build();
        using RecordSequence records = new RecordBatchView(batch).Records();
        return records.MoveNext() && filter.Matches(records.Current);
    }
}
