/**
 * The shell script that the watchdog runs. See `Watchdog.ts` for its purpose.
 *
 * It is a shell script because a second Node process would cost far more time and memory. It is a string, not a `.sh`
 * file, so that the command still works when it is bundled. To read it as plain shell, ignore the backslash in front of
 * each `${`, and read `\\` as `\`.
 */
const SOURCE = `
# Stdin:   one line of parameters (see below), then end-of-file when redlock exits.
# Stdout:  one empty line, as soon as the script is running.
# File 3:  the marker file, which the job's processes also have open.

# Succeeds if the process $1 with the parent $2, which is in the job's session, belongs to the job. That is the case if
# the job has the session to itself (the variable is "none"), if the process or its parent is already known to belong,
# or if the process has the job's environment variable.
is_in_tree() {
  case "none $command $found " in *" $1 "* | *" $2 "* | "$variable "*) return 0 ;; esac
  tr '\\0' '\\n' < "$proc/environ" | grep -q "^$variable="
}

# Sends the signal $1 to every process of the job. Afterwards, $found is empty if none is left.
signal_tree() {
  found=
  for proc in /proc/[0-9]*; do
    read -r stat < "$proc/stat" || continue
    # The fields after the process name become $2 (state), $3 (parent), $4 (group) and $5 (session).
    set -- "$1" \${stat##*) }
    [ "$2" != Z ] || continue
    # A process that has left the session is recognised by the marker file.
    { [ "$5" = "$session" ] && is_in_tree "\${proc##*/}" "$3"; } ||
      [ "$proc/fd/$descriptor" -ef "/proc/$$/fd/3" ] || continue
    kill -0 "\${proc##*/}" && found="$found \${proc##*/}"
  done
  [ -z "$found" ] || kill -s "$1" $found
  # Without /proc, only the job's process group can be reached.
  [ -e /proc/self ] || { kill -s "$1" -- "-$session" && found=yes; }
}

# Succeeds if redlock is stopped, as after SIGSTOP.
is_parent_stopped() {
  read -r stat < "/proc/$PPID/stat" || stat=") $(ps -o state= -p "$PPID")"
  case "\${stat##*) }" in T*) ;; *) false ;; esac
}

# Repeats the signal $1 until the job has exited or the grace period is over. Signal 0 only checks.
# A process of its own measures that period. On a busy host, a poll can take far longer than its interval, so a count
# of the polls would let the job outlast the lock.
signal_until_exit() {
  sleep "$grace" 4>&- > /dev/null &
  while signal_tree "$1"; [ "$found" ]; do
    sleep "$interval" && kill -0 "$!" || return
  done
  kill "$!"
}

echo
read -r command session variable descriptor interval grace message || exit

# Processes can exit at any moment, so errors are expected. Keep the real stderr, as file 4, for the message only.
exec 4>&2 2> /dev/null

# A stopped redlock does not renew the lock, so stop the job too. Otherwise it would run alongside the next holder.
while sleep "$interval" && kill -0 "$$"; do
  is_parent_stopped || continue
  signal_tree STOP
  # If redlock was continued just now, its SIGCONT may have reached the job before this SIGSTOP. Make it send another.
  is_parent_stopped || kill -s CONT "$PPID"
done 4>&- > /dev/null &

# On a normal exit, redlock kills the watchdog first. End-of-file therefore means that redlock itself was killed.
read -r _
kill "$!"
signal_tree TERM
# A stopped process acts on SIGTERM only after it is continued.
signal_tree CONT
# Write in the background, so that a blocked stderr cannot delay SIGKILL.
printf '%s\\n' "$message" >&4 &
signal_until_exit 0
signal_until_exit KILL
`;

/**
 * The script without its comments. It is passed as an argument, so `pkill -f redlock` would match the comments. That
 * would kill the watchdog along with `redlock`, which would conclude that the job had received the signal too.
 */
export const WATCHDOG_SCRIPT = SOURCE.replace(/^ *#.*\n/gm, '');
