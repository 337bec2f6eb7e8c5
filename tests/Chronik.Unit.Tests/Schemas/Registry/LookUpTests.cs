using Chronik.Schemas;
using Chronik.Schemas.Tests;
using static Chronik.Unit.Tests.Schemas.Registry.RegistryLog;

namespace Chronik.Unit.Tests.Schemas.Registry;

/// <summary>A schema keeps its id, however a library prints it, and whichever registry has stored it.</summary>
public sealed class LookUpTests
{
    private const string BadDefault = "{'name':'note','type':'string','default':null}";

    private readonly RegistryLog _log = new();

    [Fact]
    public void An_Avro_schema_is_found_with_its_references_written_out()
    {
        _log.Register("order", Order("a"));
        _log.Configure("parcel", new { compatibility = "NONE" });
        object[] references = [new { name = "Order", subject = "order", version = 1 }];
        int id = _log.Register("parcel", new { schema = Parcel("{'name':'o','type':'Order','x':1.0,'y':2}"), references }).Id;
        Assert.Equal(id, _log.Register("parcel", Parcel($"{{'name':'o','type':{Order("a")},'y':2,'x':1}}")).Id);
        Assert.NotEqual(id, _log.Register("parcel", Parcel($"{{'name':'o','type':{Order("b")},'y':2,'x':1}}")).Id);
    }

    [Fact]
    public void Two_stored_spellings_keep_their_ids()
    {
        string[] texts = [Parcel("{'type':'int','name':'a','x':1,'y':2}"), Parcel("{'type':'int','name':'a','y':2,'x':1}")];
        foreach ((int i, string schema) in texts.Index()) _log.WriteSchema("parcel", i + 1, new { id = 70 + i, schema });
        Assert.Equal([70, 71], texts.Select(text => _log.Register("parcel", $" {text}").Id));
    }

    [Theory]
    [InlineData("map<bool, bool> m = 1;")]
    [InlineData("repeated .A.MEntry m = 1; message MEntry { option map_entry = true; bool key = 1; bool value = 2; }")]
    public void A_descriptor_finds_both_texts_of_a_map_and_keeps_its_indexes(string map)
    {
        (string schema, string schemaType) = ($"syntax = 'proto3'; message A {{ {map} message B {{}} }}", "PROTOBUF");
        _log.WriteSchema("old", 1, new { id = 70, schema, schemaType });
        object descriptor = new { schema = ProtobufSchema.Parse(schema, []).InFormat("serialized"), schemaType };
        Assert.Equal(70, _log.Register("old", descriptor).Id);
        Assert.Matches("(?s)message MEntry.*message B", _log.Register("new", descriptor).Text);
    }

    [Theory]
    [InlineData("AVRO", "\"Unknown\"")]
    [InlineData("JSON", """{"pattern":"(?x) a"}""")]
    [InlineData("PROTOBUF", "edition = '2023';")]
    public void A_stored_text_finds_itself_although_it_is_invalid(string schemaType, string schema)
    {
        _log.WriteSchema("old", 1, new { id = 70, schema, schemaType });
        Assert.Equal(70, _log.Register("old", new { schema, schemaType }).Id);
        Assert.Equal(42201, CodeOf(() => _log.Register("new", new { schema, schemaType })));
    }

    [Fact]
    public void A_new_default_must_fit_its_type_only_if_the_config_asks_for_it()
    {
        Assert.Equal(1, _log.Register("unchecked", Parcel("{'name':'c','type':'int','default':null}")).Version);
        foreach (string subject in (string[])["new", "old"]) _log.Configure(subject, new { validateNewSchemas = true });
        Assert.Equal(42201, CodeOf(() => _log.Register("new", Parcel(BadDefault))));
        _log.Configure("new", new { validateNewSchemas = false });
        _log.Register("new", Parcel(""));
        Assert.Equal(409, CodeOf(() => _log.Register("new", Parcel(BadDefault))));

        _log.WriteSchema("old", 1, new { id = 70, schema = Parcel(BadDefault) });
        Assert.Equal(70, _log.Register("old", Parcel(BadDefault)).Id);
        Assert.Equal(2, _log.Register("old", Parcel(BadDefault + ",{'name':'b','type':['string','null'],'default':null}")).Version);
    }

    [Fact]
    public void A_request_repeats_its_comparisons_only_if_the_rules_have_changed()
    {
        int parsed = 0;
        SchemaCache forgetful = new(Parse, capacity: 0);
        _log.Register("a", Order("a", "b"));
        SchemaRequest request = Request(Order("a"));
        Registration.Register(_log.Image, forgetful, "a", request);
        parsed = 0;
        Registration.Register(_log.Image, forgetful, "a", request);
        Assert.Equal(1, parsed);
        _log.Configure("a", new { compatibility = "FULL" });
        Assert.Equal(409, CodeOf(() => Registration.Register(_log.Image, forgetful, "a", request)));

        ParsedSchema Parse(SchemaType type, string text, IReadOnlyList<ResolvedReference> references)
        {
            parsed++;
            return SchemaParser.Parse(type, text, references);
        }
    }

    private static string Parcel(string fields) => AvroSamples.Quoted(AvroSamples.RecordOf("Parcel", fields));
}
