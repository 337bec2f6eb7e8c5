namespace Chronik.Server.Configuration;

/// <summary>Resolves the paths that a user writes in options and files.</summary>
internal static class UserPath
{
    /// <summary>
    /// Makes a path absolute. Relative paths start at the folder that the broker was started in, and ~ means the user's home.
    /// </summary>
    /// <exception cref="FormatException">The path begins with ~, but is not below this user's home.</exception>
    public static string Full(string text)
    {
        if (!text.StartsWith('~')) return Path.GetFullPath(text);
        string home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        if (text is not ("~" or ['~', '/' or '\\', ..]) || home.Length == 0)
            throw new FormatException("~ is the home of the user who starts the broker, as in ~/FOLDER; name any other in full");
        return Path.GetFullPath(Path.Combine(home, text[1..].TrimStart('/', '\\')));
    }
}
