namespace Chronik.Schemas.Tests;

public sealed class ProtobufSchemaTests
{
    internal const string Shop = """
        syntax = "proto3";
        package shop;

        import "confluent/meta.proto";
        import "google/protobuf/timestamp.proto";

        option java_package = "läden";

        message Order {
          reserved 9 to max;
          reserved "old";

          optional int32 count = 2 [json_name = "n"];
          message Before {}
          map<string, After> lines = 1 [(confluent.field_meta) = {
            rules: [
              {
                name: "a"
              },
              {
                doc: "b\n"
              }
            ]
          }];

          oneof due {
            google.protobuf.Timestamp at = 3;
          }

          message After {}
        }

        service Orders {
          rpc Watch (Order) returns (stream Order.After);
        }

        """;

    internal const string Legacy = """
        syntax = "proto2";

        message Old {
          required bytes mark = 1 [default = "\377a"];
          optional double low = 2 [default = -inf];
          repeated group Part = 3 {
            optional Kind kind = 4 [default = BIG];
          }

          extensions 100 to 199;
        }
        enum Kind {
          reserved 5 to 7;
          BIG = -1 [deprecated = true];
        }

        extend Old {
          repeated sint32 more = 100 [packed = true];
        }

        """;

    internal static ProtobufSchema Proto3(string text, params ResolvedReference[] references) =>
        ProtobufSchema.Parse($"syntax = 'proto3'; {text}", references);

    [Theory]
    [InlineData(Shop)]
    [InlineData(Legacy)]
    public void Text_and_descriptor_are_one_schema(string text)
    {
        ProtobufSchema schema = ProtobufSchema.Parse("/* { */" + text.Replace("\n", " // note\r\n"), []);
        Assert.Equal(text, schema.Canonical);
        Assert.True(ProtobufSchema.Parse(schema.InFormat("serialized")!, []).IsSpellingOf(schema));
        Assert.Equal(schema.Normalized, ProtobufSchema.Parse(schema.Normalized, []).Normalized);
    }

    [Fact]
    public void Normalizing_sorts_fields_and_keeps_message_paths()
    {
        ProtobufSchema schema = Proto3("message A { map<bool, B> z = 2; message B {} map<bool, B> y = 1; }");
        Assert.Equal(Proto3("message A { map<bool, B> y = 1; message B {} map<bool, A.B> z = 2; }").Normalized, schema.Normalized);
        Assert.Equal([0, 1], ProtobufSchema.Parse(schema.Normalized, []).FindMessage("B")!);
    }

    [Theory]
    [InlineData("", "map<bool, bool> m")]
    [InlineData("message B {}", "repeated MEntry m")]
    public void A_map_entry_stays_spelled_out_if_it_shifts_an_index(string after, string expected)
    {
        const string Entry = "message MEntry { option map_entry = true; bool key = 1; bool value = 2; }";
        Assert.Contains(expected, Proto3($"message A {{ repeated MEntry m = 1; {Entry} {after} }}").Canonical);
    }

    [Theory]
    [InlineData("message A { int32 a = 1 }", "Line 1, column 44: Expected ';'")]
    [InlineData("message A { B b = 1; }", "A.b: The type 'B'")]
    [InlineData("message A { bool a = 8; bool b = 010; }", "already belongs to 'a'")]
    [InlineData("message A { reserved 1 to 3; bool a = 3; }", "3 is reserved")]
    [InlineData("message A { map<float, A> a = 1; }", "key of a map")]
    [InlineData("import 'other.proto';", "Add a reference")]
    [InlineData("option java_package = 1;", "type string")]
    [InlineData("option go_package = '\\ud800';", "no character")]
    public void Invalid_schemas_are_refused(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<SchemaException>(() => Proto3(text)).Message);

    [Theory]
    [InlineData("", "message A {", "100 levels")]
    [InlineData("option (a) = ", "{ a ", "100 levels")]
    [InlineData("option (a)", ".a", "100 levels")]
    [InlineData("package a", ".a", "512 characters")]
    public void Endless_schemas_end_at_a_limit(string start, string part, string limit) =>
        Invalid_schemas_are_refused(start + string.Concat(Enumerable.Repeat(part, 20_000)), limit);

    [Theory]
    [InlineData("int32 a = 1;", "bool b = 1; string c = 2;", null)]
    [InlineData("int32 a = 1;", "repeated int32 a = 1;", null)]
    [InlineData("map<bool, bool> a = 1; oneof o { bool b = 2; }", "", null)]
    [InlineData("optional int32 a = 1;", "repeated int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED")]
    [InlineData("map<bool, int32> a = 1;", "map<bool, sint32> a = 1;", "FIELD_SCALAR_KIND_CHANGED")]
    [InlineData("bytes a = 1;", "A a = 1;", "FIELD_KIND_CHANGED")]
    [InlineData("A a = 1;", "B a = 1; message B {}", "FIELD_NAMED_TYPE_CHANGED")]
    [InlineData("message B {}", "", "MESSAGE_REMOVED")]
    [InlineData("A a = 1; A b = 2;", "oneof o { A a = 1; A b = 2; }", "MULTIPLE_FIELDS_MOVED_TO_ONEOF")]
    [InlineData("oneof o { A a = 1; A b = 2; }", "oneof o { A a = 1; }", "ONEOF_FIELD_REMOVED")]
    [InlineData("oneof o { A a = 1; A b = 2; }", "oneof o { A a = 1; } A b = 2;", null)]
    public void Changes_are_judged(string before, string after, string? rule) => Assert.Equal(
        rule, Proto3($"message A {{ {after} }}").ProblemsReading(Proto3($"message A {{ {before} }}"), new(true)).SingleOrDefault()?.Rule);

    [Theory]
    [InlineData("import 'confluent/type/variant.proto'; message A { confluent.type.Variant a = 1; }")]
    [InlineData("import 'confluent/types/decimal.proto'; message A { confluent.type.Decimal a = 1; }")]
    [InlineData("// An editor has added the last line end.\rmessage A { bool a = 1; }\n")]
    [InlineData("// Lines end with CR.\rmessage A { bool a = 1; }")]
    [InlineData("package google.protobuf; message FieldOptions { string ctype = 1; } message A { bool a = 1 [ctype = 'own']; }")]
    public void Unusual_files_are_read(string text) => Assert.Contains("a", Proto3(text).TopLevelFields);

    [Fact]
    public void All_types_of_Google_that_clients_do_not_upload_are_known() => Assert.All(
        "calendar_period color date datetime dayofweek expr fraction latlng money month postal_address quaternion timeofday".Split(' '),
        name => Assert.NotNull(ProtoKnownFiles.Find($"google/type/{name}.proto")));

    [Fact]
    public void References_need_not_have_the_names_of_their_imports()
    {
        const string Text = "import 'b.proto'; import 'c.proto'; message A { B b = 1; C c = 2; }";
        ResolvedReference[] references = [new("C", Proto3("message C {}")), new("B", Proto3("message B {}"))];
        Assert.Contains("import \"b.proto\"", Proto3(Text, references).Canonical);
        Assert.Contains("The type 'B'", Assert.Throws<SchemaException>(() => Proto3(Text, references[0])).Message);
    }

    [Fact]
    public void A_change_is_found_behind_diamonds_of_references()
    {
        Assert.Equal("Leaf.id", Assert.Single(Tower("string").ProblemsReading(Tower("int32"), new(true))).Path);

        static ProtobufSchema Tower(string type) => Enumerable.Range(0, 60).Aggregate(
            Proto3($"message Leaf {{ {type} id = 1; }}"),
            (low, i) => Proto3($"import public 'a'; import public 'b'; message M{i} {{ Leaf l = 1; }}", new("a", low), new("b", low)));
    }
}
