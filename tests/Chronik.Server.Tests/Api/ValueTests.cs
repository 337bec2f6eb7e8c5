using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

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
    [InlineData("93ca7fc00000a101a4f09f9982", "auto", "msgpack", """["NaN", "\u0001", "🙂"]""")]
    [InlineData("82c0c40101c3ca3dcccccd", "auto", "msgpack", """{"null": "AQ==", "true": 0.1}""")]
    [InlineData("91a1ff", "auto", "hex", "91 a1 ff")]
    [InlineData("819001", "auto", "hex", "81 90 01")]
    [InlineData("910102", "auto", "hex", "91 01 02")]
    [InlineData("00000186a77b2261223a317d", "auto", "json", """{"a": 1}""")]
    [InlineData("00000186a77b2261223a317d", "json", "json", """{"a": 1}""")]
    [InlineData("0000000000000000075b315d", "auto", "json", "[1]")]
    [InlineData("030000112233445566778899aabbccddeeff5b315d", "auto", "json", "[1]")]
    [InlineData("efbbbf5b315d", "auto", "json", "[1]")]
    [InlineData("00000000017b617d00", "auto", "hex", "00 00 00 00 01 7b 61 7d 00")]
    [InlineData("00000000005b315d", "auto", "int", "5976413")]
    [InlineData("ddffffffff", "auto", "hex", "dd ff ff ff ff")]
    public void The_bytes_or_the_user_choose_the_format(string hex, string wanted, string format, string text) => Assert.Equal(
        new ShownValue(format, text, hex.Length / 2, false),
        new ValueFormats().Show(Convert.FromHexString(hex), wanted, 300, hasLines: false));

    [Fact]
    public void Json_is_laid_out_and_keeps_its_numbers_and_texts() => Assert.Equal(
        "{\n  \"id\": 9007199254740993,\n  \"a, b\": [\n    1.10,\n    {}\n  ],\n  \"q\": \"\\\" {\"\n}",
        new ValueFormats().Show(""" {"id":9007199254740993, "a, b":[1.10,{ }],"q":"\" {"}"""u8, "auto", 300, hasLines: true).Text);

    [Fact]
    public void Random_bytes_become_valid_json_or_are_no_MessagePack()
    {
        Random random = new(1);
        ArrayBufferWriter<byte> json = new();
        byte[] lengths = [0, 0, 1, 1, 2, 4, 8, 0x7f, 0xff];
        int converted = 0;
        for (int i = 0; i < 20_000; i++)
        {
            byte[] bytes = random.GetItems(lengths, random.Next(1, 12));
            foreach (int at in (int[])[0, random.Next(bytes.Length)]) bytes[at] = (byte)random.Next(0x80, 0xe0);
            if (!MessagePackJson.TryConvert(bytes, json)) continue;
            JsonDocument.Parse(json.WrittenMemory).Dispose();
            converted++;
        }

        Assert.InRange(converted, 500, 10_000);
    }

    [Fact]
    public void MessagePack_beyond_the_limit_is_shown_as_hex()
    {
        byte[] bytes = new byte[MessagePackJson.InputBytesMax + 1];
        bytes[0] = 0xdd;
        foreach ((int length, string format) in ((int, string)[])[(bytes.Length - 1, "msgpack"), (bytes.Length, "hex")])
        {
            BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(1), length - 5);
            Assert.Equal(format, new ValueFormats().Show(bytes.AsSpan(0, length), "auto", 40, hasLines: false).Format);
        }
    }

    [Fact]
    public void Any_bytes_are_shown_in_any_format_within_the_limit()
    {
        ValueFormats formats = new();
        Assert.Equal(new ShownValue("text", "éé", 8, true), formats.Show("éééé"u8, "auto", 5, hasLines: false));
        Assert.Equal("hex", formats.Show([.. Enumerable.Repeat((byte)0x91, 100_000), 1], "auto", 40, hasLines: false).Format);
        Random random = new(1);
        byte[][] samples = [Convert.FromHexString(Packed), Encoding.UTF8.GetBytes(Order)];
        RecordFilter filter = new(FilterParser.Parse("customer.city != x tags != 5 \\"));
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
    [InlineData("total == 12.5 && id > 1", true)]
    [InlineData("total==12.5&&id<1", false)]
    [InlineData("total=1||total=12.5", true)]
    [InlineData("total = 1 OR total = 2", false)]
    [InlineData("berta or anna", true)]
    [InlineData("berta || carl", false)]
    [InlineData("total > 1 or id = 1 and id = 2", true)]
    [InlineData("(total > 1 or id = 1) and id = 2", false)]
    [InlineData("(total=1)or(key=order-1)", true)]
    [InlineData("not total = 1", true)]
    [InlineData("not(total = 1 or anna)", false)]
    [InlineData("!(total = 1) && !id=1", true)]
    [InlineData("not \"berta\"", true)]
    [InlineData("anna and not berta", true)]
    [InlineData("total = 12.5 and", true)]
    [InlineData("total <> 1 total !== 2 total === 12.5 key !~ x", true)]
    [InlineData("$.customer.name == \"Anna B\"", true)]
    [InlineData(".customer.\"name\" == \"Anna B\"", true)]
    [InlineData("$['customer'][\"city\"] = Köln", true)]
    [InlineData("\"total\" = 12.5", true)]
    [InlineData("$.key = order-1", false)]
    [InlineData("items[1].sku = 8 and .items[0].sku = 7", true)]
    [InlineData("items[0].sku = 8 or items[2].sku = 8 or customer[0] = Köln", false)]
    [InlineData("items[*].sku = 8 .items[].sku = 7", true)]
    [InlineData("headers['trace.source'] ~ shop", true)]
    [InlineData("total = \"12.5\"", false)]
    [InlineData("total = \"12.50\"", true)]
    [InlineData("note = \"null\"", false)]
    public void A_filter_looks_at_key_value_headers_and_fields(string filter, bool matches) => Assert.Equal(
        matches, Matches(new RecordFilter(FilterParser.Parse(filter)), "order-1"u8.ToArray(), Encoding.UTF8.GetBytes(Order)));

    [Theory]
    [InlineData("key = 42 customer = anna tags = -2", Packed, true)]
    [InlineData("key = 43", Packed, false)]
    [InlineData("1.5", Packed, true)]
    [InlineData("value = null", null, true)]
    [InlineData("customer = null", null, false)]
    public void A_filter_understands_binary_formats_and_tombstones(string filter, string? value, bool matches) => Assert.Equal(
        matches, Matches(new RecordFilter(FilterParser.Parse(filter)), [0, 0, 0, 42], value is null ? null : Convert.FromHexString(value)));

    [Theory]
    [InlineData("not found")]
    [InlineData("(see below")]
    [InlineData("f(x) :-)")]
    [InlineData("[ERROR] it's")]
    [InlineData("\"id\":\"x\"")]
    [InlineData("https://host/?a=b&c")]
    [InlineData("Tom & Jerry")]
    [InlineData("or")]
    [InlineData("a||b")]
    [InlineData("key = 1 not found")]
    [InlineData("value ~ f(x) value ~ a||b value ~ :-) value~<b>")]
    [InlineData("or != 1 and not != 2 and != 3 key = 1 f(x)")]
    public void Signs_and_operators_within_a_text_are_searched_for(string filter)
    {
        RecordFilter search = new(FilterParser.Parse(filter));
        byte[] text = """[ERROR] it's not found (see below) f(x) :-) {"id":"x"} https://host/?a=b&c Tom & Jerry a||b <b>"""u8.ToArray();
        Assert.True(Matches(search, "1"u8.ToArray(), text));
        Assert.False(Matches(search, "1"u8.ToArray(), "else"u8.ToArray()));
    }

    [Theory]
    [InlineData("a = 1 or", "its end: a word or a comparison is missing")]
    [InlineData("a = 1 &&", "its end: a word")]
    [InlineData("|| a = 1", "letter 1 (|| a = 1): a word")]
    [InlineData("a = 1 or ()", "letter 11 ()): a word")]
    [InlineData("b or (a = 1", "letter 6 ((a = 1): this ( has no )")]
    [InlineData("a = \"1\")", "letter 8 ()): this ) has no (")]
    [InlineData("a = 1 or b = 2)", "a ) has no (")]
    [InlineData("(a = )", "the text to compare with is missing")]
    [InlineData("a = \"x", "this \" is not closed")]
    [InlineData("a = \"x\\\"y\"", "goes on after its quotes")]
    [InlineData("a =~ x", "no operator =~")]
    [InlineData("a => 1", "no operator =>")]
    [InlineData("a = 1 & b = 2", "write &&")]
    [InlineData("a = 1, b = 2", "join comparisons with and")]
    [InlineData("$..a = 1", "letter 2 (..a = 1): a path has")]
    [InlineData("a[-1] = 1", "a path has")]
    [InlineData("$.a", "no comparison")]
    [InlineData("a in (1, 2)", "letter 3 (in (1, 2)): this is no comparison")]
    [InlineData("a like 'x%'", "no comparison")]
    [InlineData("value.name.contains(\"x\")", "no comparison")]
    [InlineData("len(a) > 2", "no comparison")]
    [InlineData("a/b == 2", "no comparison")]
    public void A_filter_that_is_not_understood_is_refused_with_its_place(string filter, string reason) =>
        Assert.Contains(reason, Assert.Throws<ClientException>(() => FilterParser.Parse(filter)).Message);

    [Fact]
    public void Any_text_is_a_filter_or_is_refused()
    {
        string[] parts = ["a", "1", " ", " ", "(", ")", "\"", "'", "=", "!", "&&", "|", "or ", "and ", "not ", ".", "[", "]", "$", "\\"];
        Random random = new(1);
        for (int i = 0; i < 2_000; i++)
        {
            string filter = string.Concat(random.GetItems(parts, random.Next(1, 10)));
            Exception? failure = Record.Exception(() => Matches(new(FilterParser.Parse(filter)), null, """{"a":[1]}"""u8.ToArray()));
            Assert.True(failure is null or ClientException, $"{filter}: {failure}");
        }
    }

    [Theory]
    [InlineData("key = \"0042\"", "auto", "30303432", true)]
    [InlineData("key = \"0042\"", "auto", "3432", false)]
    [InlineData("key != \"0042\"", "auto", "3432", true)]
    [InlineData("key = 0042", "auto", "3432", true)]
    [InlineData("key = 1633837924", "int", "61626364", true)]
    [InlineData("key = abcd", "int", "61626364", false)]
    [InlineData("33837", "int", "61626364", true)]
    [InlineData("key = abc", "int", "616263", true)]
    [InlineData("key = 1.5", "float", "3fc00000", true)]
    [InlineData("key = 42", "text", "0000002a", false)]
    [InlineData("key = 61616161-6161-6161-6161-616161616161", "uuid", "61616161616161616161616161616161", true)]
    [InlineData("key = \"61 6A\"", "hex", "616a", true)]
    [InlineData("key ~ 6a", "hex", "616a", true)]
    [InlineData("key = \"00 ff 10\"", "auto", "00ff10", true)]
    [InlineData("key = 55", "msgpack", "37", true)]
    [InlineData("key = ab", "msgpack", "a26162", true)]
    [InlineData("key = ab", "json", "22616222", true)]
    [InlineData("key.a = 1", "auto", "00000186a77b2261223a317d", true)]
    public void A_filter_compares_what_the_format_shows(string filter, string format, string key, bool matches) =>
        Assert.Equal(matches, Matches(new RecordFilter(FilterParser.Parse(filter), format), Convert.FromHexString(key), null));

    private static bool Matches(RecordFilter filter, byte[]? key, byte[]? value)
    {
        byte[] batch = new RecordBatchBuilder().Add(0, key, value, KeyValuePair.Create("trace.source", (byte[]?)[.. "web shop"u8])).Build();
        using RecordSequence records = new RecordBatchView(batch).Records();
        return records.MoveNext() && filter.Matches(records.Current);
    }
}
