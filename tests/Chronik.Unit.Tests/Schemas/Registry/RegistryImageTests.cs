using System.Text;
using Chronik.Schemas;
using static Chronik.Unit.Tests.Schemas.Registry.RegistryLog;

namespace Chronik.Unit.Tests.Schemas.Registry;

/// <summary>The format of _schemas: topics of other registries, hard deletes and compaction.</summary>
public sealed class RegistryImageTests
{
    private readonly RegistryLog _log = new();

    [Fact]
    public void A_schema_is_written_with_Confluents_key_and_its_MD5_as_the_GUID()
    {
        StoredSchema stored = _log.Register("a+é\"", """{"type": "string"}""");
        string key = Encoding.UTF8.GetString(Assert.Single(_log.Records).Key);
        Assert.Equal("""{"keytype":"SCHEMA","subject":"a+é\"","version":1,"magic":1}""", key);
        Assert.Equal(stored, _log.Image.Find(new SchemaId(0, Guid.Parse("095d71cf12556b9d5e330ad575b3df5d"))));
        Assert.Equal(0, RegistryImage.Empty.VersionCount);
    }

    [Fact]
    public void A_schema_of_another_registry_keeps_its_id_and_text_and_stays_deleted_under_all_its_keys()
    {
        const string Text = """{"fields": [], "name": "Order", "type": "record"}""";
        _log.Write("""{"subject":"a","version":3,"magic":1,"keytype":"SCHEMA"}""", new { id = 41, schema = Text });
        _log.Write("""{"keytype":"SCHEMA","subject":"a","version":3,"magic":0}""", new { id = 41, schema = Text });
        _log.Write("""{"keytype":"CONFIG","subject":null,"magic":0}""", new { compatibilityLevel = "FULL" });
        StoredSchema found = _log.Register("a", Order());
        Assert.Equal((41, 3, Text), (found.Id, found.Version, found.Text));
        Assert.Equal("FULL", _log.Write(ConfigRules.Delete(_log.Image, "")).Level);

        _log.Delete("a");
        _log.Delete("a", isPermanent: true);
        _log.CompactAndRestart();
        Assert.Equal((0, 0), (_log.Image.VersionCount, _log.Image.Configs.Count));
        Assert.Empty(_log.Warnings);
    }

    [Theory]
    [InlineData("a")]
    [InlineData(":.dev:a")]
    public void An_id_is_not_given_again_after_a_hard_delete_and_compaction(string subject)
    {
        _log.Register(subject, Order("a"));
        _log.Delete(subject);
        _log.Delete(subject, isPermanent: true);
        _log.Write("""{"keytype":"NOOP","magic":0}""", null);
        _log.CompactAndRestart();
        Assert.Equal(2, _log.Register(subject, Order("b")).Id);
    }

    [Fact]
    public void Compaction_keeps_the_state_after_any_changes()
    {
        Random random = new(1);
        Dictionary<int, string> texts = [];
        _log.Configure("", new { compatibility = "NONE" });
        for (int step = 0; step < 600; step++)
        {
            Exception? refusal = Record.Exception(() => Change($"s{random.Next(2)}", isPermanent: random.Next(2) == 0));
            Assert.True(refusal is null or RegistryException, $"{refusal}");
            StoredSchema[] before = [.. _log.Image.InContext(".")];
            _log.CompactAndRestart();
            Assert.Equal(before, _log.Image.InContext("."));
            Assert.All(before, one => Assert.True(texts.TryAdd(one.Id, one.Text) || texts[one.Id] == one.Text));
        }

        Assert.True(texts.Count > 4);

        void Change(string subject, bool isPermanent)
        {
            int kind = random.Next(3);
            if (kind == 0) _log.Register(subject, Order($"f{random.Next(4)}"));
            else if (kind == 1) _log.Delete(subject, isPermanent);
            else _log.Write(Deletion.DeleteVersion(_log.Image, subject, random.Next(1, 4), isPermanent));
        }
    }

    [Fact]
    public void Unreadable_records_are_skipped_and_their_ids_stay_taken()
    {
        string[] keys = ["", "[]", """{"keytype":"OTHER"}""", """{"keytype":"MODE","subject":"\ud800"}""", """{"keytype":"SCHEMA"}"""];
        foreach (string key in keys) _log.Write(key, new { });
        _log.WriteSchema("a", 1, new { id = 7, schemaType = "XML", schema = "<a/>" });
        Assert.Equal(keys.Length + 1, _log.Warnings.Count);
        Assert.Equal(8, _log.Register("b", Order()).Id);
    }

    [Theory]
    [InlineData(2, "cycle")]
    [InlineData(SchemaLimits.Depth + 2, "longer than the limit")]
    public void A_ring_of_references_is_refused(int length, string cause)
    {
        for (int id = 1; id <= length; id++)
        {
            object[] references = [new { name = "Next", subject = "ring", version = (id % length) + 1 }];
            _log.WriteSchema("ring", id, new { id, schema = "\"int\"", references });
        }

        Assert.Contains(cause, Assert.Throws<SchemaException>(() => _log.Cache.Parse(_log.Image, _log.Image.Latest("ring")!)).Message);
    }
}
