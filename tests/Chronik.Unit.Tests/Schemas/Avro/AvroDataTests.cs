using static Chronik.Schemas.Tests.AvroSamples;

namespace Chronik.Schemas.Tests;

public sealed class AvroDataTests
{
    private const string Price = "{'type':'bytes','logicalType':'decimal','precision':4,'scale':2}";
    private const string Millis = "{'type':'long','logicalType':'timestamp-millis'}";
    private const string Numbers = "{'type':'array','items':'int'}";
    private const string Endless = "{'type':'record','name':'R','fields':[{'name':'r','type':'R','default':{}}]}";
    private const string Order = $$$"""
        {'type':'record','name':'Order','fields':[{'name':'id','type':'int'},{'name':'next','type':['null','Order'],'default':null},
        {'name':'price','type':{{{Price}}},'default':'1'},{'name':'at','type':{{{Millis}}},'default':1},
        {'name':'tags','type':{'type':'map','values':['double','string']},'default':{'a':'b'}}]}
        """;

    [Theory]
    [InlineData("'long'", "-9223372036854775808", "FFFFFFFFFFFFFFFFFF01")]
    [InlineData("'float'", "0.1", "CDCCCC3D")]
    [InlineData("'bytes'", "'aÿ'", "61FF")]
    [InlineData("['null','bytes']", "'aÿ'", "020461FF")]
    [InlineData("['boolean','string']", "'é'", "0204C3A9")]
    [InlineData("['boolean','string']", "false", "0000")]
    [InlineData("['int','long']", "{'long':1}", "0202")]
    [InlineData("['string','float']", "{'float':'NaN'}", "020000C07F")]
    [InlineData("['int',{'type':'map','values':'int'}]", "{'a':1}", "020202610200")]
    [InlineData("['int',{'type':'map','values':'int'}]", "{'map':{'int':1}}", "020206696E740200")]
    [InlineData("{'type':'enum','name':'E','symbols':['A','B']}", "'B'", "02")]
    [InlineData(Numbers, "[1,-1]", "04020100")]
    [InlineData(Price, "1.28", "0080")]
    [InlineData("{'type':'fixed','name':'F','size':2,'logicalType':'decimal','precision':4,'scale':2}", "-0.01", "FFFF")]
    [InlineData(Millis, "'1969-12-31T23:59:59.999Z'", "01")]
    [InlineData(Millis, "9223372036854775807", "FEFFFFFFFFFFFFFFFF01")]
    [InlineData("{'type':'int','logicalType':'date'}", "'1969-12-31'", "01")]
    [InlineData("{'type':'int','logicalType':'time-millis'}", "'00:00:00.001'", "02")]
    [InlineData("{'type':'long','logicalType':'local-timestamp-nanos'}", "'1970-01-01T00:00:00.000000001'", "02")]
    [InlineData("{'type':'fixed','name':'F','size':16,'logicalType':'uuid'}",
        "'00112233-4455-6677-8899-aabbccddeeff'", "00112233445566778899AABBCCDDEEFF")]
    public void Values_go_both_ways(string schema, string json, string hex)
    {
        Assert.Equal(hex, Encode(Parse(schema), json));
        Assert.Equal(Quoted(json), Decode(Parse(schema), hex));
    }

    [Theory]
    [InlineData("['null','int']", "{'int':1}", "0202")]
    [InlineData($"['null',{Millis}]", "1", "0202")]
    [InlineData(Millis, "'1970-01-01T01:00:00.01+01:00'", "14")]
    [InlineData(Millis, "'1970-01-01T01:00:00.0109999+01:00'", "14")]
    [InlineData(Millis, "'1970-01-01 01:00:00,010+01'", "14")]
    [InlineData(Millis, "'1970-01-01 05:30:00.01 +0530 IST'", "14")]
    [InlineData(Millis, "'1970-01-01T01:00+01:00[Europe/Berlin]'", "00")]
    [InlineData(Millis, "'1969-12-31 23:59:59.9999 UTC'", "01")]
    [InlineData(Millis, "'Thu, 01 Jan 1970 00:00:01 GMT'", "D00F")]
    [InlineData(Millis, "'1970-01-01t00:00:01z'", "D00F")]
    [InlineData(Millis, "'1970-01-01 00:00:01'", "D00F")]
    [InlineData(Millis, "'1970-01-01T00:00Z[UTC]'", "00")]
    [InlineData(Millis, "'1969-12-31 21:00 -03 BRT'", "00")]
    [InlineData(Millis, "'1970-01-01 00:00GMT'", "00")]
    [InlineData(Price, "'10e-1'", "64")]
    [InlineData(Order, "{'id':1}", "020002310202026102026200")]
    public void Other_spellings_and_defaults_are_taken(string schema, string json, string hex) =>
        Assert.Equal(hex, Encode(Parse(schema), json));

    [Theory]
    [InlineData(Order, "{'id':1,'next':{'ID':2}}", "Order.next.ID: The record Order has no such field")]
    [InlineData(Order, "{'id':1,'next':{'Order':{}}}", "Order.next.id: The field is missing")]
    [InlineData(Numbers, "[1,2147483648]", "array[1]: Expected an int")]
    [InlineData(Price, "0.001", "2 after")]
    [InlineData(Price, "1e2000000000", "2 digits")]
    [InlineData(Millis, "'1970-01-01T00:00:00 CET'", "text like")]
    [InlineData(Millis, "'1970-01-01T00:00[Europe/Berlin]'", "text like")]
    [InlineData(Millis, "'1970-01-01T00:00.5Z'", "text like")]
    [InlineData(Millis, "'03/04/2026 10:00:00'", "text like")]
    [InlineData("{'type':'long','logicalType':'local-timestamp-millis'}", "'1970-01-01 00:00+01'", "text like")]
    [InlineData("'float'", "1e99", "float")]
    [InlineData("'bytes'", "'€'", "each byte")]
    [InlineData("'string'", "'\\udc00'", "surrogate")]
    [InlineData(Endless, "{}", "100 levels")]
    public void Wrong_values_are_refused(string schema, string json, string cause) =>
        Assert.Contains(cause, Refusal(() => Encode(Parse(schema), json)));

    [Theory]
    [InlineData("'int'", "0000", "left over: 1")]
    [InlineData("'int'", "FFFFFFFF1F", "32 bits")]
    [InlineData("'boolean'", "02", "0 or 1")]
    [InlineData("'string'", "02FF", "UTF-8")]
    [InlineData("'string'", "01", "negative")]
    [InlineData(Order, "02020204", "Order.next.next: The union [null, Order] has no index 2")]
    [InlineData(Numbers, "FEFFFFFFFF0F02", "array[1]: The data ends")]
    [InlineData(Numbers, "01040200", "A block")]
    [InlineData("{'type':'array','items':'null'}", "FEFFFFFFFF0F00", "zero bytes")]
    [InlineData(Endless, "", "100 levels")]
    public void Damaged_data_is_refused(string schema, string hex, string cause)
    {
        Assert.Contains(cause, Parse(schema).Validate(Convert.FromHexString(hex), []));
        Assert.Contains(cause, Refusal(() => Decode(Parse(schema), hex)));
    }

    [Fact]
    public void Blocks_may_state_their_size() => Assert.Equal("[1,2]", Decode(Parse(Numbers), "010202020400"));

    [Fact]
    public void The_search_through_unions_is_limited()
    {
        string inner = RecordOf("B", "{'name':'x','type':['A','B']}");
        AvroSchema schema = Parse(RecordOf("A", $"{{'name':'x','type':['A',{inner}]}}"));
        Assert.Contains("1,000,000 steps", Refusal(() => Encode(schema, Nest(60, "{'x':", $"'{new string('a', 500)}'", "}"))));
    }

    [Fact]
    public void The_size_of_decoded_JSON_is_limited()
    {
        AvroSchema schema = Parse($"{{'type':'array','items':{{'type':'enum','name':'E','symbols':['{new string('A', 500)}']}}}}");
        Assert.Contains("16,777,216 bytes", Refusal(() => Decode(schema, "808008" + new string('0', 2 * 65_537))));
    }

    [Fact]
    public void Validating_allocates_nothing()
    {
        AvroSchema schema = Parse(Order);
        byte[] data = Convert.FromHexString(Encode(schema, "{'id':1,'next':{'id':2,'tags':{'x':1.5}}}"));
        long before = GC.GetAllocatedBytesForCurrentThread();
        string? problem = schema.Validate(data, []);
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
        Assert.Null(problem);
    }
}
