package messagecmd

import _ "sluice/tests/harness/home" // the tests must not see the user's contexts
