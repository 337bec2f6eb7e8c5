using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary>The user's profiles. Each has a file of its own, so that two commands at once lose none.</summary>
/// <param name="variables">Reads an environment variable.</param>
internal sealed class ProfileStore(Func<string, string?> variables)
{
    public const string FolderVariable = "CHRONIK_PROFILES";

    private const string Extension = ".json";
    private const int MaxNameLength = 64;

    public IEnumerable<string> Names => Directory.Exists(Folder)
        ? Guarded(Folder, () => Directory.GetFiles(Folder, $"*{Extension}"))
            .Select(file => Path.GetFileNameWithoutExtension(file)).Where(IsName).Order(StringComparer.Ordinal)
        : [];

    public Selection? Selection => Read(SelectionFile, ProfileJson.Default.Selection);

    /// <summary>Null if the user has no home folder, as in some containers.</summary>
    private string? Folder => variables(FolderVariable) is { Length: > 0 } named ? Path.GetFullPath(named) : UsualFolder();

    private string? SelectionFile => PathOf("selection");

    /// <exception cref="CommandException">The name is not allowed.</exception>
    public static void RequireName(string name)
    {
        if (IsName(name)) return;
        throw new CommandException(
            $"{name}: a profile's name has letters, digits, '.', '_' and '-', at most {MaxNameLength}", ExitCodes.Usage);
    }

    public Profile? Find(string name) =>
        Read(FileOf(name), ProfileJson.Default.Profile) is { } profile ? profile with { Name = name } : null;

    /// <exception cref="CommandException">There is no such profile.</exception>
    public Profile Get(string name) => Find(name) ?? throw Missing(name);

    public void Save(Profile profile) => Write(FileOf(profile.Name), profile, ProfileJson.Default.Profile);

    /// <param name="selection">Null selects no profile.</param>
    public void Select(Selection? selection)
    {
        if (selection is null) Remove(SelectionFile);
        else Write(SelectionFile, selection, ProfileJson.Default.Selection);
    }

    /// <summary>Also deletes a damaged profile. A selection by <c>local up</c> goes back to the former profile.</summary>
    /// <exception cref="CommandException">There is no such profile.</exception>
    public void Delete(string name)
    {
        if (!File.Exists(FileOf(name))) throw Missing(name);
        Selection? selection = Selection;
        if (selection?.Name == name) Select(selection.Former is { } former ? new Selection(former) : null);
        else if (selection?.Former == name) Select(selection with { Former = null });
        Remove(FileOf(name));
    }

    private static bool IsName(string name) =>
        name.Length is > 0 and <= MaxNameLength && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-');

    private static string? UsualFolder()
    {
        string settings = Environment.GetFolderPath(Environment.SpecialFolder.ApplicationData, Environment.SpecialFolderOption.DoNotVerify);
        return settings.Length > 0 ? Path.Combine(settings, "chronik", "profiles") : null;
    }

    private static T? Read<T>(string? file, JsonTypeInfo<T> type)
        where T : class => File.Exists(file)
        ? Guarded(file, () => JsonSerializer.Deserialize(File.ReadAllText(file), type) ?? throw new JsonException())
        : null;

    private static void Write<T>(string? file, T content, JsonTypeInfo<T> type)
    {
        if (file is null) throw new CommandException($"this user has no home folder; name a folder for profiles in {FolderVariable}");
        Change(file, () => PrivateFile.Write(file, JsonSerializer.SerializeToUtf8Bytes(content, type)));
    }

    private static void Remove(string? file)
    {
        if (File.Exists(file)) Change(file, () => File.Delete(file));
    }

    private static void Change(string file, Action change) => Guarded(file, () =>
    {
        change();
        return true;
    });

    private static T Guarded<T>(string path, Func<T> use)
    {
        try
        {
            return use();
        }
        catch (JsonException e)
        {
            long line = (e.LineNumber ?? 0) + 1;
            throw new CommandException(
                $"{path} is damaged: line {line}: {CauseOf(e)}. Correct it, or delete it and create the profile again.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandException($"{path}: {e.Message} {FolderVariable} names another folder for profiles.");
        }
    }

    /// <summary>Returns only fixed texts, because the parser's message could quote the password.</summary>
    private static string CauseOf(JsonException failure)
    {
        bool isSyntaxError = failure.InnerException is JsonException;
        if (!isSyntaxError) return "a required value is missing, or a value has the wrong type";
        return failure.Message.Contains("trailing comma", StringComparison.Ordinal)
            ? "JSON allows no comma before a closing bracket"
            : "the JSON is invalid or incomplete";
    }

    private CommandException Missing(string name) => new(
        $"there is no profile {name}{(Nearest.Question(name, Names) is { Length: > 0 } question ? question : ".")} "
        + "`chronik profile list` shows all profiles.");

    private string? FileOf(string name)
    {
        RequireName(name);
        return PathOf(name + Extension);
    }

    private string? PathOf(string file) => Folder is { } folder ? Path.Combine(folder, file) : null;
}
