using Chronik.Schemas;
using static Chronik.Unit.Tests.Schemas.Registry.RegistryLog;

namespace Chronik.Unit.Tests.Schemas.Registry;

public sealed class SchemaMemoryTests
{
    private readonly RegistryLog _log = new();

    [Fact]
    public void Texts_and_settings_count_until_they_are_deleted_and_a_shared_text_counts_once()
    {
        _log.Register("first", Order());
        long before = _log.Image.Bytes;
        string[] subjects = ["a", "b"];
        foreach (string subject in subjects) _log.Register(subject, Large(0));
        Assert.InRange(_log.Image.Bytes - before, 20_000, 25_000);
        _log.Configure("a", new { defaultMetadata = new { properties = new { note = Large(0) } } });
        long withConfig = _log.Image.Bytes;
        _log.Write(ModeRules.Set(_log.Image, "b", "READWRITE", isForced: false));
        Assert.InRange(withConfig, before + 30_000, _log.Image.Bytes - 1);
        foreach (string subject in subjects) _log.Delete(subject);
        foreach (string subject in subjects) _log.Delete(subject, isPermanent: true);
        Assert.Equal(before, _log.Image.Bytes);
    }

    [Theory]
    [InlineData("""{"keytype":"CONTEXT","tenant":"default","context":".LONG","magic":0}""")]
    [InlineData("""{"keytype":"MODE","subject":"a","other":"LONG"}""")]
    public void Contexts_and_other_spellings_of_keys_count_until_they_are_deleted(string key)
    {
        key = key.Replace("LONG", new string('x', 500), StringComparison.Ordinal);
        _log.Write(key, new { });
        Assert.InRange(_log.Image.Bytes, 500, 5_000);
        _log.Write(key, null);
        Assert.Equal(0, _log.Image.Bytes);
    }

    [Fact]
    public void Above_a_lowered_limit_only_growth_is_refused()
    {
        SchemaMemory memory = new(limit: 1_000);
        _log.Register("a", Large(0));
        Assert.Equal(0, memory.Admit(_log.Image, Deletion.DeleteVersion(_log.Image, "a", 1, isPermanent: false).Records, "red"));
        Assert.Equal(42205, CodeOf(() => memory.Admit(_log.Image, ModeRules.Set(_log.Image, "a", "READONLY", false).Records, "red")));
    }

    [Fact]
    public void The_cache_keeps_its_limit_and_the_schema_that_is_in_use()
    {
        SchemaCache cache = new(SchemaParser.Parse, capacity: 500_000);
        StoredSchema small = _log.Register("small", Order("a"));
        ParsedSchema parsed = cache.Parse(_log.Image, small);
        for (int i = 0; i < 30; i++)
        {
            cache.Parse(_log.Image, _log.Register($"large{i}", Large(i)));
            Assert.InRange(cache.Bytes, 100_000, 500_000);
            Assert.Same(parsed, cache.Parse(_log.Image, small));
        }
    }

    [Fact]
    public void Countless_properties_are_refused()
    {
        object metadata = new { properties = Enumerable.Range(0, SchemaLimits.ContractItems).ToDictionary(i => $"{i}", _ => "") };
        Assert.Equal(42209, CodeOf(() => _log.Register("a", new { schema = Order(), metadata })));
        Assert.Equal(42209, CodeOf(() => _log.Configure("a", new { overrideMetadata = metadata })));
    }

    private static string Large(int size) => $$"""{"type":"fixed","name":"Code","size":{{size}},"doc":"{{new string('x', 10_000)}}"}""";
}
