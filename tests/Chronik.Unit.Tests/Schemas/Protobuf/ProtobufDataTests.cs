using System.Text;
using System.Text.Json;
using static Chronik.Schemas.Tests.ProtobufSchemaTests;

namespace Chronik.Schemas.Tests;

public sealed class ProtobufDataTests
{
    private static readonly ProtobufSchema Order = Proto3("""
        message Order {
          int32 item_count = 1; string note = 2; repeated sint32 steps = 3; map<int32, Line> lines = 4;
          oneof link { Order next = 5; bool last = 6; }
          message Line { bool open = 1; }
        }
        """);

    internal static string Decode(ProtobufSchema schema, byte[] data, params int[] path)
    {
        using MemoryStream bytes = new();
        using (Utf8JsonWriter json = new(bytes)) schema.Decode(data, path, json);
        return Encoding.UTF8.GetString(bytes.ToArray()).Replace('"', '\'');
    }

    private static byte[] Encode(ProtobufSchema schema, string json) => schema.Encode(JsonElement.Parse(json.Replace('\'', '"')), []);

    [Theory]
    [InlineData("int32", "-1", "08FFFFFFFFFFFFFFFFFF01")]
    [InlineData("sint64", "'-2'", "0803")]
    [InlineData("float", "0.1", "0DCDCCCC3D")]
    [InlineData("double", "'-Infinity'", "09000000000000F0FF")]
    [InlineData("bytes", "'AQ=='", "0A0101")]
    [InlineData("E", "'ZERO'", "")]
    [InlineData("repeated E", "['ZERO',7]", "0A020007")]
    [InlineData("map<bool, string>", "{'true':'a'}", "0A050801120161")]
    [InlineData("google.protobuf.Timestamp", "'1970-01-01T00:00:01.000001Z'", "0A05080110E807")]
    [InlineData("google.protobuf.Duration", "'-0.000000001s'", "0A0B10FFFFFFFFFFFFFFFFFF01")]
    [InlineData("google.protobuf.FieldMask", "'aB'", "0A050A03615F62")]
    [InlineData("google.protobuf.UInt32Value", "0", "0A00")]
    [InlineData("google.protobuf.Struct", "{'a':[null]}", "0A0D0A0B0A0161120632040A020800")]
    [InlineData("google.protobuf.Any", "{'@type':'/A','a':{'@type':'/X','value':'AQ=='}}", "0A0F0A022F4112090A070A022F58120101")]
    [InlineData("confluent.type.Decimal", "19.99", "0A060A0207CF1802")]
    [InlineData("confluent.type.Decimal", "-0.10", "0A050A01F61802")]
    public void Values_go_both_ways(string type, string json, string hex)
    {
        string[] files = ["any", "duration", "field_mask", "struct", "timestamp", "wrappers"];
        string imports = string.Concat(files.Select(file => $"import 'google/protobuf/{file}.proto';"));
        ProtobufSchema schema =
            Proto3($"{imports} import 'confluent/type/decimal.proto'; message A {{ {type} a = 1; }} enum E {{ ZERO = 0; }}");
        Assert.Equal(hex, Convert.ToHexString(Encode(schema, $"{{'a':{json}}}")));
        Assert.Equal($"{{'a':{json}}}", Decode(schema, Convert.FromHexString(hex)));
    }

    [Fact]
    public void Defaults_are_shown_and_the_last_choice_counts() => Assert.Equal(
        "{'item_count':2,'note':'','steps':[],'lines':{},'last':false}",
        Decode(Order, [.. Encode(Order, "{'item_count':1,'next':{}}"), .. Encode(Order, "{'itemCount':2,'last':false}")]));

    [Fact]
    public void A_path_may_count_map_entries_or_skip_them()
    {
        Assert.Equal("{'open':false}", Decode(Order, [], 0, 1));
        Assert.Equal("{'open':false}", Decode(Order, [], 0, 0));
        Assert.Contains("[0, 2]", Order.Validate([], [0, 2]));
    }

    [Theory]
    [InlineData("{'next':{'x':1}}", "Order.next.x: ")]
    [InlineData("{'steps':[1,2147483648]}", "Order.steps[1]: ")]
    [InlineData("{'steps':[1.5]}", "Order.steps[0]: ")]
    [InlineData("{'lines':{'a':{}}}", "Order.lines.a: ")]
    [InlineData("{'next':{},'last':true}", "Order.last: ")]
    [InlineData("{'note':'\\ud800'}", "Order.note: ")]
    public void Wrong_json_is_refused_with_its_path(string json, string path) =>
        Assert.StartsWith(path, Assert.Throws<SchemaException>(() => Encode(Order, json)).Message);

    [Theory]
    [InlineData("080100", "start no field")]
    [InlineData("2A031201FF", "Order.next.note: The string is not valid UTF-8")]
    [InlineData("12FFFFFFFF0F", "Order.note: The data ends")]
    [InlineData("1A0180", "Order.steps: The data ends")]
    [InlineData("1001", "wire type 0")]
    public void Wrong_data_is_refused(string hex, string cause) => Assert.Contains(cause, Order.Validate(Convert.FromHexString(hex), []));

    [Fact]
    public void Required_fields_are_checked() => Assert.StartsWith("Old.mark: ", ProtobufSchema.Parse(Legacy, []).Validate([], []));

    [Fact]
    public void Deep_data_ends_at_the_limit()
    {
        byte[] messages = Enumerable.Range(0, 100).Aggregate<int, byte[]>([8, 1], (data, _) => new ProtoWriter().Bytes(5, data).ToArray());
        Assert.Contains("100 levels", Order.Validate(messages, []));
        Assert.Contains("100 levels", Order.Validate([.. Enumerable.Repeat<byte>(0x7B, 100_000)], []));
    }

    [Fact]
    public void The_data_decides_between_two_meanings_of_a_path()
    {
        ProtobufSchema schema = Proto3("""
            message A {
              map<bool, bool> m = 1;
              message Paid { int32 paid = 1; } message Refunded { int32 back = 1; bool all = 2; } message Noted { string note = 1; }
            }
            """);
        Assert.Equal("{'note':'a'}", Decode(schema, [10, 1, 97], 0, 2));
        Assert.Equal("{'back':5,'all':true}", Decode(schema, [8, 5, 16, 1], 0, 1));
        Assert.Null(schema.DecodingWarning([10, 1, 97], [0, 2]));
        Assert.Matches("A.Paid is shown.*A.Refunded", schema.DecodingWarning([8, 5], [0, 1]));
        Assert.NotNull(schema.Validate([10, 7, 97], [0, 2]));
    }

    [Theory]
    [InlineData("000802", "0802")]
    [InlineData("0802", "0802")]
    [InlineData("080212026262", "080212026262")]
    [InlineData("0400", null)]
    public void A_record_may_lack_its_path(string afterId, string? expected)
    {
        Assert.True(SchemaPrefix.TryRead(Convert.FromHexString($"0000000001{afterId}"), [], out SchemaPrefix prefix));
        Assert.Equal(expected, prefix.TryOpen(Order, new int[100], out _, out ReadOnlySpan<byte> data) ? Convert.ToHexString(data) : null);
    }

    [Fact]
    public void Validating_allocates_nothing()
    {
        byte[] data = Encode(Order, "{'note':'ü','steps':[1],'lines':{'1':{}},'next':{}}");
        Assert.Null(Order.Validate(data, []));
        long before = GC.GetAllocatedBytesForCurrentThread();
        Order.Validate(data, []);
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }
}
