using System.Net;
using Akka.Configuration;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Server.Configuration.Hocon;

namespace Chronik.Server.Configuration;

/// <summary>
/// The values of all keys, merged from several sources; later sources override earlier ones. Remembers the source of each value for error
/// messages.
/// </summary>
internal sealed class ConfigurationLayers
{
    private const string ReferenceName = "reference.conf";
    private const string Hidden = "(hidden)";

    /// <summary>Parts of keys whose values are hidden, also when the key is misspelt.</summary>
    private static readonly string[] Secrets = ["pas", "secret", "jaas", "store.key", "store.cert", "master", "user_"];

    /// <summary>Keys below this section are Kafka's, and may contain dots.</summary>
    public const string BrokerSection = "chronik.broker";

    /// <summary>Keys below this section are Akka's, and go to the actor system unchanged.</summary>
    private const string AkkaSection = "akka";

    private readonly Func<string, string?> _environment;
    private readonly Dictionary<string, Entry> _values;
    private readonly HashSet<string> _known;

    /// <summary>Starts with the defaults of every key.</summary>
    public ConfigurationLayers()
        : this(Environment.GetEnvironmentVariable)
    {
    }

    /// <param name="environment">Looks up variables, for substitutions such as ${HOME}.</param>
    public ConfigurationLayers(Func<string, string?> environment)
    {
        _environment = environment;
        _values = new(StringComparer.Ordinal);
        using StreamReader reference = new(typeof(ConfigurationLayers).Assembly.GetManifestResourceStream(ReferenceName)!);
        Flatten(new HoconValue([HoconParser.Parse(new HoconSource(reference.ReadToEnd()))]), string.Empty, ReferenceName);
        _known = [.. _values.Keys];
    }

    /// <summary>A value and its source, such as FILE:LINE, an option or an environment variable.</summary>
    public readonly record struct Entry(HoconValue Value, string Place)
    {
        public bool IsDefault => Place == ReferenceName;

        /// <summary>True if the user has set the key under Kafka's name for it.</summary>
        public bool IsByAlias { get; init; }

        /// <summary>The value as the user wrote it, on one line.</summary>
        public string Text => Value.List is { } items ? $"[{string.Join(", ", items.Select(v => v.Text))}]" : Value.Text ?? "null";
    }

    /// <summary>The user's settings for Akka.</summary>
    public Config Akka { get; private set; } = Config.Empty;

    /// <summary>Included files that do not exist.</summary>
    public List<string> MissingFiles { get; } = [];

    /// <summary>What the readers have to say about keys that they accept.</summary>
    public ConfigurationWarnings Warnings { get; } = new();

    /// <summary>Adds a HOCON file, or the server.properties of a Kafka broker.</summary>
    public void AddFile(string path)
    {
        try
        {
            string file = path.StartsWith('~') ? UserPath.Full(path) : path;
            if (!ServerProperties.HasJavaFormat(file, _environment))
            {
                Add(ConfigurationFile.Read(file, _environment, MissingFiles), path);
                return;
            }

            foreach ((string name, string value) in ServerProperties.Read(file))
            {
                if (ServerProperties.IsOurs(name)) AddOption(path, name, value);
                else Set($"{BrokerSection}.{name}", new Entry(HoconValue.Of(value), path));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or ConfigurationException)
        {
            throw new ChronikStartException($"--config {path}: {OneLine(e)}", e);
        }
    }

    /// <summary>Adds one value of the command line. A list or a quoted text is read as HOCON; any other value is taken literally.</summary>
    public void AddOption(string option, string key, string value)
    {
        try
        {
            if (HoconCharacters.IsInForeignQuotes(value))
                throw new FormatException($"the quotes {value[0]} {value[^1]} would belong to the value: leave them out");
            bool isHocon = value is ['[' or '"', ..] && !IPEndPoint.TryParse(value, out _); // [::1]:9644 is not a list.
            Add(option, key, isHocon ? HoconParser.ParseValue(new HoconSource(value)) : HoconValue.Of(value));
        }
        catch (Exception e) when (e is FormatException or ConfigurationException)
        {
            throw new ChronikStartException($"{option} {key}={DisplayValue(key, value)}: {OneLine(e)}", e);
        }
    }

    public void AddOption(string option, string key, IEnumerable<string> values)
    {
        HoconList list = new();
        list.Items.AddRange(values.Select(HoconValue.Of));
        Add(option, key, new HoconValue([list]));
    }

    public Entry Get(string key) => _values[key];

    /// <summary>The value of an environment variable; null if it is not set, or empty.</summary>
    public string? Variable(string name) => _environment(name)?.Trim() is { Length: > 0 } value ? value : null;

    /// <summary>A value for messages. Passwords are hidden, also under a misspelt key.</summary>
    public static string DisplayValue(string key, Entry entry) => DisplayValue(key, entry.Text);

    /// <summary>The value of a key that the reference may lack, such as those of Kafka; null if it was not set.</summary>
    public Entry? Find(string key) => _values.TryGetValue(key, out Entry entry) ? entry : null;

    /// <summary>An error about the value of a key. Names the source of the value.</summary>
    public ChronikStartException InvalidValue(string key, string what)
    {
        Entry entry = Get(key);
        return new ChronikStartException($"{entry.Place}: {key} = {DisplayValue(key, entry)}: {what}");
    }

    /// <summary>The values that the user set below a section, without defaults. Names are relative to the section.</summary>
    public IEnumerable<(string Name, Entry Entry)> ConfiguredBelow(string section) =>
        from pair in _values
        where pair.Key.StartsWith(section + ".", StringComparison.Ordinal) && !pair.Value.IsDefault
        select (pair.Key[(section.Length + 1)..], pair.Value);

    private static string DisplayValue(string key, string value)
    {
        if (IsSecret(key)) return Hidden;
        bool isOfStore = key.StartsWith("chronik.remote.", StringComparison.Ordinal);
        return isOfStore ? StoreLocation.WithoutSecrets(value) : AddressText.WithoutSecrets(value);
    }

    private static bool IsSecret(string key) =>
        Secrets.Any(part => key.Contains(part, StringComparison.OrdinalIgnoreCase));

    private static string OneLine(Exception e) => e.Message.ReplaceLineEndings(" ");

    private void Add(string option, string key, HoconValue value)
    {
        // Turns a.b = value into { a { b = value } }, from the inside out.
        foreach (string name in HoconParser.ParsePath(key).Reverse<string>())
        {
            HoconObject parent = new();
            parent.Members.Add(name, value);
            value = new HoconValue([parent]);
        }

        Add(value.Object!, option);
    }

    private void Add(HoconObject layer, string place)
    {
        if (layer.Members.TryGetValue(AkkaSection, out HoconValue? akka))
        {
            HoconObject section = new();
            section.Members.Add(AkkaSection, akka);
            Akka = ConfigurationFactory.ParseString(HoconWriter.Write(section)).WithFallback(Akka);
        }

        Flatten(new HoconValue([layer]), string.Empty, place);
        foreach ((string? key, Entry entry) in _values)
        {
            if (!_known.Contains(key) && !key.StartsWith(BrokerSection + ".", StringComparison.Ordinal))
            {
                throw new ChronikStartException(
                    $"{entry.Place}: there is no key {key} (= {DisplayValue(key, entry)}){Nearest.Question(key, _known)}");
            }
        }
    }

    /// <summary>Stores a value. If the key is Kafka's alias for one of this broker's keys, stores the value under the latter.</summary>
    private void Set(string key, Entry entry)
    {
        if (KafkaAliases.Find(key) is not { } alias)
        {
            _values[key] = entry;
            return;
        }

        if (entry.Text == alias.Unset || (alias.IsFallback && Find(alias.Key) is { IsDefault: false })) return;
        HoconValue value = alias.Unit is null ? entry.Value : HoconValue.Of($"{entry.Text} {alias.Unit}");
        _values[alias.Key] = new Entry(value, $"{entry.Place}: {key}") { IsByAlias = true };
    }

    /// <summary>Stores each leaf of a HOCON tree under its dotted key. Skips the section akka.</summary>
    private void Flatten(HoconValue value, string path, string place)
    {
        // In HOCON, a.b = 1 and a.b.c = 2 replace each other, but Kafka has such pairs of keys. So the ReplacedValue is stored too,
        // unless it is the literal null.
        if (value.ReplacedValue is { } lost && (lost.Object is not null || lost.Text is not null || lost.List is not null))
            Flatten(lost, path, place);
        if (value.Object is not { } node)
        {
            Entry entry = new(value, value.Place ?? place);
            if (value.Text is null && value.List is null)
            {
                throw new ChronikStartException(
                    $"{entry.Place}: {path} = null: null is no value; for the default leave the key out, for an empty text write \"\"");
            }

            Set(path, entry);
            return;
        }

        foreach ((string? name, HoconValue? child) in node.Members.Where(member => path.Length > 0 || member.Key != AkkaSection))
        {
            Flatten(child, path.Length == 0 ? name : $"{path}.{name}", place);
        }
    }
}
