using System.Globalization;
using Chronik.Model;
using Chronik.Server.Configuration;
using Microsoft.Extensions.Configuration;

namespace Chronik.Client;

/// <summary>
/// The options that a configuration section or a connection string can set. .NET's binder does not fit: it reads a time of "30" as 30 days,
/// and skips a value that stands in the place of a section.
/// </summary>
internal sealed class OptionTable
{
    private readonly Dictionary<string, Action<Text>> _values = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, Action<IConfigurationSection>> _sections = new(StringComparer.OrdinalIgnoreCase);

    public IEnumerable<string> Keys => _values.Keys.Concat(_sections.Keys);

    public static OptionTable Of(ChronikClientOptions options) => new()
    {
        _values =
        {
            [nameof(options.BootstrapServers)] = text => options.BootstrapServers = text.Value,
            [nameof(options.User)] = text => options.User = text.OrNull,
            [nameof(options.Password)] = text => options.Password = text.OrNull,
            [nameof(options.SaslMechanism)] = text => options.SaslMechanism = text.Value,
            [nameof(options.Tls)] = text => options.Tls = text.Switch,
            [nameof(options.CaPem)] = text => options.CaPem = text.OrNull,
            [nameof(options.CaFile)] = text => options.CaFile = text.OrNull,
            [nameof(options.ClientId)] = text => options.ClientId = text.Value,
            [nameof(options.WorkerName)] = text => options.WorkerName = text.OrNull,
            [nameof(options.Timeout)] = text => options.Timeout = text.Time,
            [nameof(options.MaxBufferedBytes)] = text => options.MaxBufferedBytes = text.Bytes,
            [nameof(options.Compression)] = text => options.Compression = text.OrNull,
            [nameof(options.Partitioner)] = text => options.Partitioner = text.Value,
        },
        _sections =
        {
            [nameof(options.Topics)] = section => Fill(options.Topics, section, topic => TextOf(topic).Number),
            [nameof(options.TopicSettings)] = section => Fill(options.TopicSettings, section, SettingsIn),
        },
    };

    public static OptionTable Of(QueueOptions options) => new()
    {
        _values =
        {
            [nameof(options.MaxConcurrency)] = text => options.MaxConcurrency = text.Number,
            [nameof(options.MaxLockTime)] = text => options.MaxLockTime = text.Time,
            [nameof(options.OrderByKey)] = text => options.OrderByKey = text.Switch,
            [nameof(options.ConfigureGroup)] = text => options.ConfigureGroup = text.Switch,
        },
        _sections = { [nameof(options.GroupSettings)] = section => Fill(options.GroupSettings, section, one => TextOf(one).Value) },
    };

    public static OptionTable Of(BroadcastOptions options) =>
        new() { _values = { [nameof(options.FromEnd)] = text => options.FromEnd = text.Switch } };

    public OptionTable WithSection(string key, Action<IConfigurationSection> read)
    {
        _sections[key] = read;
        return this;
    }

    /// <summary>Leaves the section's own value alone: the variable CHRONIK, which names the tool's path, arrives as one.</summary>
    /// <exception cref="ChronikStartException">A key or a value is not understood.</exception>
    public void Read(IConfigurationSection section)
    {
        foreach (IConfigurationSection child in section.GetChildren())
        {
            if (_sections.TryGetValue(child.Key, out Action<IConfigurationSection>? read)) read(RequireSection(child));
            else SetterOf(child.Key, child.Path)(TextOf(child));
        }
    }

    /// <param name="place">Names the key in an error.</param>
    /// <exception cref="ChronikStartException">The key or the value is not understood.</exception>
    public void Set(string key, string value, string place) => SetterOf(key, place)(new Text(place, value));

    /// <summary>The key that a misspelt one probably means; null if none is similar.</summary>
    public string? KeyLike(string key)
    {
        Dictionary<string, string> spellings = Keys.ToDictionary(name => name.ToLowerInvariant());
        return Nearest.To(key.ToLowerInvariant(), spellings.Keys) is { } nearest ? spellings[nearest] : null;
    }

    private static void Fill<T>(IDictionary<string, T> target, IConfigurationSection section, Func<IConfigurationSection, T> read)
    {
        foreach (IConfigurationSection child in section.GetChildren()) target[child.Key] = read(child);
    }

    private static Dictionary<string, string> SettingsIn(IConfigurationSection topic) =>
        RequireSection(topic).GetChildren().ToDictionary(setting => setting.Key, setting => TextOf(setting).Value);

    public static IConfigurationSection RequireSection(IConfigurationSection section) => string.IsNullOrEmpty(section.Value)
        ? section
        : throw new ChronikStartException($"{section.Path} must be a section with keys, not a value.");

    private static Text TextOf(IConfigurationSection option) => option.GetChildren().Any()
        ? throw new ChronikStartException($"{option.Path} must be one value, not a section or a list.")
        : new Text(option.Path, option.Value ?? "");

    private Action<Text> SetterOf(string key, string place)
    {
        if (_values.TryGetValue(key, out Action<Text>? set)) return set;
        if (_sections.ContainsKey(key)) throw new ChronikStartException($"{place} can be set only in a section, or in code.");
        throw new ChronikStartException(KeyLike(key) is { } meant
            ? $"{place} is not an option; did you mean {meant}?"
            : $"{place} is not an option. These are: {string.Join(", ", Keys)}.");
    }

    private readonly record struct Text(string Place, string Value)
    {
        public string? OrNull => Value.Length == 0 ? null : Value;

        public bool Switch => bool.TryParse(Value, out bool isOn) ? isOn : throw Wrong("true or false");

        public int Number => int.TryParse(Value, CultureInfo.InvariantCulture, out int number) ? number : throw Wrong("a whole number");

        public long Bytes => long.TryParse(Value, CultureInfo.InvariantCulture, out long bytes) ? bytes : throw Wrong("a number of bytes");

        public TimeSpan Time => TimeSpan.TryParseExact(
            Value, [@"h\:mm\:ss", @"h\:mm\:ss\.FFFFFFF", @"d\.hh\:mm\:ss"], CultureInfo.InvariantCulture, out TimeSpan time)
            ? time
            : throw Wrong("a time such as 00:00:30, or 1.00:00:00 for a day");

        private ChronikStartException Wrong(string wanted) => new($"{Place} = \"{Value}\": write {wanted}.");
    }
}
